#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A time zone's offsets from UTC, read from the system's TZif file (RFC 9636). Times are in seconds.
///
/// Foundation knows no zones in a static program, and the C library has only one zone for the whole process. The example
/// service shares this type, but it is not part of the library's promised API.
@_spi(ReservationService)
public struct ZoneFile: Sendable {
    /// Why a zone cannot be used, and what to do. It completes a sentence that ends in "the time zone NAME, ".
    public struct Failure: Error {
        /// The end of that sentence, without a full stop.
        public let reason: String
    }

    /// Real files have at most 4 KB.
    private static let maximumSize: Int = 65_536
    private static let maximumOffset: Int64 = 26 * 3600

    private let firstOffset: Int64
    private let transitions: [(time: Int64, offset: Int64)]
    /// Applies from the last transition on.
    private let rule: ZoneRule?

    /// The folder of the system's zone files.
    public static var systemFolder: String {
        ProcessInfo.processInfo.environment["TZDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/usr/share/zoneinfo"
    }

    /// Reads the file of a zone such as `Europe/Berlin`.
    public init(named name: String, in folder: String = systemFolder) throws(Failure) {
        let advice: String = #"write a name such as "Europe/Berlin" or "UTC", with its capitals"#
        guard name.utf8.count <= 255, name.wholeMatch(of: #/[A-Za-z0-9_+\-]+(/[A-Za-z0-9_+\-]+)*/#) != nil else {
            throw Failure(reason: "which is not the name of a zone; \(advice)")
        }
        guard let data = try? Data(contentsOf: URL(filePath: "\(folder)/\(name)"), options: .alwaysMapped) else {
            guard FileManager.default.isReadableFile(atPath: "\(folder)/Europe/Berlin") else {
                throw Failure(reason: "but \(folder) has no zones; install the package `tzdata`, or set TZDIR")
            }
            throw Failure(
                reason:
                    "which is not in \(folder); \(advice). An old name, such as \"US/Eastern\" or \"Asia/Calcutta\", "
                    + "may need the package `tzdata-legacy`, and a new zone an update of `tzdata`")
        }
        guard let file = ZoneFile(Array(data.prefix(Self.maximumSize + 1))) else {
            throw Failure(
                reason: "whose file in \(folder) is no zone, is damaged or counts leap seconds; \(advice), "
                    + "or install the package `tzdata` again")
        }
        self = file
    }

    package init?(_ bytes: [UInt8]) {
        var rest: ArraySlice<UInt8> = bytes[...]
        // The first block has times of 32 bits, for older readers.
        guard bytes.count <= Self.maximumSize, Block(reading: &rest, timeSize: 4) != nil,
            let block = Block(reading: &rest, timeSize: 8), !block.hasLeapSeconds, let first = block.offsets.first,
            block.offsets.allSatisfy({ abs($0) <= Self.maximumOffset }),
            block.types.allSatisfy(block.offsets.indices.contains),
            zip(block.times, block.times.dropFirst()).allSatisfy(<)
        else { return nil }
        let lines: [ArraySlice<UInt8>] = rest.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        guard lines.count >= 3, lines[0].isEmpty, lines[1].count <= 255 else { return nil }
        rule = ZoneRule(String(decoding: lines[1], as: UTF8.self))
        guard rule != nil || lines[1].isEmpty else { return nil }
        firstOffset = first
        transitions = zip(block.times, block.types).map { ($0, block.offsets[$1]) }
    }

    /// The seconds by which the zone is ahead of UTC at an instant.
    public func offset(at time: Int64) -> Int64 {
        if let rule, time >= transitions.last?.time ?? .min { return rule.offset(at: time) }
        return transitions.last { $0.time <= time }?.offset ?? firstOffset
    }
}

/// A header of a zone file, with its data.
private struct Block {
    let times: [Int64]
    /// An index into `offsets` for each time.
    let types: [Int]
    let offsets: [Int64]
    let hasLeapSeconds: Bool

    init?(reading rest: inout ArraySlice<UInt8>, timeSize: Int) {
        guard rest.count >= 44, rest.starts(with: "TZif".utf8) else { return nil }
        let counts: [Int] = Self.integers(in: rest.dropFirst(20), count: 6, size: 4).map(Int.init)
        let (indicators, leapSeconds, transitions) = (counts[0] + counts[1], counts[2], counts[3])
        let (localTypes, characters) = (counts[4], counts[5])
        let data: ArraySlice<UInt8> = rest.dropFirst(44)
        let size: Int =
            transitions * (timeSize + 1) + localTypes * 6 + characters + leapSeconds * (timeSize + 4) + indicators
        guard counts.allSatisfy({ $0 >= 0 }), size <= data.count else { return nil }
        times = Self.integers(in: data, count: transitions, size: timeSize)
        types = data.dropFirst(transitions * timeSize).prefix(transitions).map(Int.init)
        offsets = Self.integers(in: data.dropFirst(transitions * (timeSize + 1)), count: localTypes, size: 4, stride: 6)
        hasLeapSeconds = leapSeconds > 0
        rest = data.dropFirst(size)
    }

    /// Reads signed big-endian numbers.
    private static func integers(in bytes: ArraySlice<UInt8>, count: Int, size: Int, stride: Int? = nil) -> [Int64] {
        (0..<count).map { index in
            let number: ArraySlice<UInt8> = bytes.dropFirst(index * (stride ?? size)).prefix(size)
            return number.reduce(number[number.startIndex] < 128 ? 0 : -1) { $0 << 8 | Int64($1) }
        }
    }
}
