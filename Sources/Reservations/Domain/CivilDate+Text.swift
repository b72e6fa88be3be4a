import RedisLocks

extension CivilDate {
    /// Reads `yyyy-mm-dd`, and nothing else.
    package init?(_ text: String) {
        let bytes = Array(text.utf8)
        let isDigit = { (byte: UInt8) in (0x30...0x39).contains(byte) }
        guard bytes.count == 10, bytes[4] == 0x2D, bytes[7] == 0x2D,
            (bytes[0..<4] + bytes[5..<7] + bytes[8..<10]).allSatisfy(isDigit)
        else { return nil }
        let number = { (range: Range<Int>) in bytes[range].reduce(0) { $0 * 10 + Int($1 - 0x30) } }
        let year = Int64(number(0..<4))
        guard year >= 1 else { return nil }
        self.init(year: year, month: number(5..<7), day: number(8..<10))
    }

    package var text: String {
        let padded = { (number: Int, width: Int) in
            String(repeating: "0", count: max(0, width - String(number).count)) + String(number)
        }
        return "\(padded(Int(year), 4))-\(padded(month, 2))-\(padded(day, 2))"
    }
}
