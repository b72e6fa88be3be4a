import Reactor
import Testing

@Suite
struct SystemEntropyTests {
    @Test("numbers differ within a page, across pages and between generators")
    func distinct() {
        var one = SystemEntropy()
        var other = SystemEntropy()
        let numbers = (0..<1_000).flatMap { _ in [one.next(), other.next()] }
        #expect(Set(numbers).count == numbers.count)
        #expect(numbers.reduce(0, |) == .max && numbers.reduce(.max, &) == 0)
    }
}
