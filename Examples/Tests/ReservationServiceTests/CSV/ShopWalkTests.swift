import Foundation
import ServiceSupport
import Subprocess
import TestSupport
import Testing

@Suite("Import and export in a shell", .timeLimit(.minutes(5)))
struct ShopWalkTests {
    /// Runs the script in an empty folder, ignoring servers and proxies in the environment. Returns its output.
    private func shell(_ script: String, store: String = "") async throws -> String {
        try await withTemporaryDirectory { folder in
            let prelude = """
                exec 2>&1; cd "$1"; unset "${!RESERVATION_@}" "${!REDISLOCK_@}"
                export PATH="${0%/*}:$PATH" RESERVATION_STORE="$2" no_proxy='*'
                """
            return try await Subprocess.run(
                .name("bash"), arguments: ["-c", "\(prelude)\n\(script)", Program.path, folder, store],
                output: .string(limit: 1 << 16), error: .discarded
            ).standardOutput
        }
    }

    @Test("The manual's commands lead from a stock file to a paid order that appears in the backend's feed")
    func walkThrough() async throws {
        let root = (0..<5).reduce(URL(fileURLWithPath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let page = try String(contentsOf: root.appendingPathComponent("docs/programs/service.md"), encoding: .utf8)
        let blocks = { (tag: String) in
            page.components(separatedBy: "```").filter { $0.hasPrefix(tag) }.map { $0.dropFirst(tag.count) }
        }
        let parts = blocks("sh\n").joined().components(separatedBy: " &\n")
        try #require(parts.count == 2)
        // The service takes a free port, and prints it in "Listening on URL".
        let output = try await shell(
            """
            set -e; mkfifo ready; trap 'test $? = 0 || kill $!; wait' EXIT
            \(parts[0]) --port 0 >ready &
            read -r _ _ SHOP <ready
            \(parts[1])
            """)
        let report = try #require(blocks("text\n").first)
        for expected in [String(report), #""kind":"confirmed""#, ",confirmed,ann,pay-1001,gala,1B,,1,"] {
            #expect(output.contains(expected), "\(output)")
        }
    }

    @Test(
        "The commands import a count with foreign column titles only once, export the stock, and erase a buyer",
        arguments: StoreKind.allCases)
    func maintenance(kind: StoreKind) async throws {
        let output = try await shell(
            """
            printf 'sku,qty\\n007,5' >count.csv
            count() { reservation-service import count.csv --column item=sku "$@"; echo "status $?"; }
            count --column onhand=qty; count --column item=qty; count --column on_hand=qty; count --column on_hand=qty
            reservation-service export --stock | tee stock.csv; reservation-service import stock.csv
            reservation-service export --stock --item 7; echo "unknown $?"
            reservation-service erase ann; echo "erased $?"
            reservation-service erase ''; echo "empty $?"
            """, store: kind == .sqlite ? "" : try await TestService.makeDatabase())
        var rest = output[...]
        for expected in [
            "status 64", "status 64", "available: 5", "status 0", "--count-again", "status 0", "'007,,,,5,,",
            "Nothing to change",
            "unknown 64", "no reservations", "erased 0", "empty 64",
        ] {
            rest = try #require(rest.range(of: expected).map { rest[$0.upperBound...] }, "\(expected) in \(output)")
        }
    }

    @Test("A time zone has the system's rules, and is refused if the system lacks it")
    func systemZone() async throws {
        let output = try await shell(
            #"""
            mkdir America; cp /usr/share/zoneinfo/Etc/GMT-3 America/Vancouver
            printf 'capacity,opens\n1,2031-01-04 10:00\n,' >cap.csv
            for zone in America/Vancouver Asia/Seoul; do
                TZDIR=$PWD reservation-service import cap.csv --item cap --skip-untracked --time-zone $zone --dry-run
                echo "status $?"
            done
            """#)
        for expected in ["  opens: 2031-01-04T07:00:00Z", "tzdata", "status 64"] {
            #expect(output.contains(expected), "\(output)")
        }
    }

    @Test("A dry run, a refused import and an export do not create a store", arguments: StoreKind.allCases)
    func noStore(kind: StoreKind) async throws {
        let output = try await shell(
            """
            printf 'item,capacity\\ncap,5' | reservation-service import - --dry-run; echo "dry $?"
            printf 'item,capacity\\ncap,x' | reservation-service import -; echo "refused $?"
            printf 'item,seat\\na,1' | reservation-service import - --dry-run --store sqlite:no/r; echo "folder $?"
            reservation-service import typo.csv; echo "missing $?"
            reservation-service export; echo "export $? [$(ls)]"
            """, store: kind == .sqlite ? "" : try await TestService.makeDatabase())
        #expect(output.contains("run `reservation-service migrate`") == (kind == .postgreSQL), "\(output)")
        #expect(output.contains("folder 78"), "\(output)")
        for expected in ["cap (new)", "dry 0", "row 2, column capacity", "refused 65", "missing 66", "export 78 []"] {
            #expect(output.contains(expected), "\(output)")
        }
    }
}
