import Reactor
import Testing

@Suite
struct SystemEntropyTests {
    @Test("Random numbers do not repeat within a page, across pages or between generators")
    func distinct() {
        var one = SystemEntropy()
        var other = SystemEntropy()
        let numbers = (0..<1_000).flatMap { _ in [one.next(), other.next()] }
        #expect(Set(numbers).count == numbers.count)
        #expect(numbers.reduce(0, |) == .max && numbers.reduce(.max, &) == 0)
    }
}
