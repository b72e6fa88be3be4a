/// How a Redis Cluster divides keys among its masters.
package enum HashSlot {
    package static let count = 16_384

    /// The bytes between the first `{` and the next `}`, if there are any; otherwise the whole key.
    package static func tag(of key: [UInt8]) -> ArraySlice<UInt8> {
        guard let open = key.firstIndex(of: UInt8(ascii: "{")),
            let close = key[open...].firstIndex(of: UInt8(ascii: "}")), close > open + 1
        else { return key[...] }
        return key[open + 1..<close]
    }

    /// The key's slot, computed from the CRC-16/XMODEM of its tag.
    package static func of(_ key: [UInt8]) -> Int {
        var crc: UInt16 = 0
        for byte in tag(of: key) {
            crc ^= UInt16(byte) << 8
            for _ in 0..<8 { crc = crc & 0x8000 == 0 ? crc << 1 : crc << 1 ^ 0x1021 }
        }
        return Int(crc) % count
    }
}
