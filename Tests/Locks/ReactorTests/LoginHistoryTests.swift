import Reactor
import Testing

@Suite("The history of logins")
struct LoginHistoryTests {
    @Test("A login that keeps failing is reported once a minute")
    func rate() {
        var second = 0
        var reports: [Int] = []
        let history = LoginHistory { _ in reports.append(second) }
        history.hasLoggedIn = true
        let start = Instant.now
        while second < 150 {
            history.failed(at: "a", because: "WRONGPASS", now: start + .seconds(second))
            second += 1
        }
        #expect(reports == [0, 60, 120])
    }
}
