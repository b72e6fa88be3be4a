import Dispatch
import Reactor
import Testing

@Suite("Host name lookups off the reactor's thread", .timeLimit(.minutes(5)))
struct ResolverTests {
    /// Guard: used on the Reactor only.
    private final class Box: @unchecked Sendable {
        let resolver: Resolver

        init(_ resolver: Resolver) {
            self.resolver = resolver
        }
    }

    @Test("Concurrent requests share one lookup, and an abandoned request is removed and gets no result")
    func shared() async throws {
        try await withReactor { reactor in
            let gate = DispatchSemaphore(value: 0)
            let lookups = Record<String>()
            let box = Box(
                Resolver(reactor: reactor) { host in
                    lookups.append(host)
                    gate.wait()
                    return host == "b" ? .failure(Resolver.LookupFailure(text: "unknown")) : .success(["10.0.0.1"])
                })
            let told = Record<String>()
            await reactor.perform {
                let questions = (0..<3).map { number in
                    box.resolver.resolve(["a", "b"]) { answer in
                        let found = answer.compactMapValues { try? $0.get() }
                        told.append("\(number) \(found) \(box.resolver.waiterCount)")
                    }
                }
                box.resolver.abandon(questions[1])
                #expect(box.resolver.waiterCount == 2)
            }
            gate.signal()
            gate.signal()
            let answers = await told.wait(for: 2)
            #expect(answers == [#"0 ["a": ["10.0.0.1"]] 0"#, #"2 ["a": ["10.0.0.1"]] 0"#])
            #expect(lookups.elements == ["a", "b"])
        }
    }

    @Test("The result of an abandoned lookup serves only the next request, and only if the lookup succeeded")
    func lateAnswer() async throws {
        try await withReactor { reactor in
            let lookups = Record<String>()
            let box = Box(
                Resolver(reactor: reactor) { host in
                    lookups.append(host)
                    let count = lookups.elements.count
                    guard count > 1 else { return .failure(Resolver.LookupFailure(text: "unknown")) }
                    return .success(["10.0.0.\(count)"])
                })
            for _ in 1...2 {
                await reactor.perform { box.resolver.abandon(box.resolver.resolve(["a"]) { _ in }) }
                while await reactor.perform({ box.resolver.isRunning }) { await Task.yield() }
            }
            let told = Record<String>()
            for count in 1...2 {
                await reactor.perform {
                    _ = box.resolver.resolve(["a"]) { told.append("\($0.compactMapValues { try? $0.get() })") }
                }
                _ = await told.wait(for: count)
            }
            #expect(told.elements == [#"["a": ["10.0.0.2"]]"#, #"["a": ["10.0.0.3"]]"#])
            #expect(lookups.elements.count == 3)
        }
    }
}
