import Reactor
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct ReactorDescriptorTests {
    @Test("A descriptor is reported as readable only while its watch is interested in reading")
    func readiness() async throws {
        try await withReactor { reactor in
            let pipe = try TestPipe()
            let log = Record<Readiness>()
            let watch = OnReactor<Watch?>(nil)
            await reactor.perform {
                let new = reactor.watch(
                    pipe.readEnd,
                    handler: Handler { readiness in
                        pipe.read()
                        log.append(readiness)
                    }
                )
                watch.value = new
                reactor.setInterest(.readable, of: new)
                #expect(new.interest == .readable)
            }
            pipe.write()
            #expect(await log.wait(for: 1) == [.readable])
            pipe.write()
            #expect(await log.wait(for: 2) == [.readable, .readable])
            await reactor.perform { if let watch = watch.value { reactor.setInterest([], of: watch) } }
            pipe.write()
            #expect(try await reactor.wakeUps(during: .milliseconds(50)) <= 1)
            #expect(log.elements.count == 2)
            // The byte is still in the pipe, and is reported once the interest is restored.
            await reactor.perform { if let watch = watch.value { reactor.setInterest(.readable, of: watch) } }
            #expect(await log.wait(for: 3).count == 3)
            await reactor.perform { if let watch = watch.value { reactor.unwatch(watch) } }
        }
    }

    @Test("Data that has arrived is read before a due timer fires")
    func readsBeforeTimers() async throws {
        try await withReactor { reactor in
            let pipe = try TestPipe()
            let log = Record<String>()
            await reactor.perform {
                let handler = Handler { _ in
                    pipe.read()
                    log.append("read")
                }
                let watch = reactor.watch(pipe.readEnd, handler: handler)
                reactor.setInterest(.readable, of: watch)
                _ = reactor.schedule(at: .now) {
                    reactor.unwatch(watch)
                    log.append("timer")
                }
                pipe.write()
            }
            #expect(await log.wait(for: 1).first == "read")
            #expect(await log.wait(for: 2).last == "timer")
        }
    }

    @Test("a writable descriptor is reported as writable")
    func writable() async throws {
        try await withReactor { reactor in
            let pipe = try TestPipe()
            let log = Record<Readiness>()
            await reactor.perform {
                let watch = OnReactor<Watch?>(nil)
                let handler = Handler { readiness in
                    if let watch = watch.value { reactor.unwatch(watch) }
                    log.append(readiness)
                }
                let new = reactor.watch(pipe.writeEnd, handler: handler)
                watch.value = new
                reactor.setInterest([.readable, .writable], of: new)
            }
            #expect(await log.wait(for: 1) == [.writable])
        }
    }

    @Test("A hang-up is reported as the readiness that the watch is interested in")
    func hangUp() async throws {
        try await withReactor { reactor in
            let pipe = try TestPipe()
            let log = Record<Readiness>()
            await reactor.perform {
                let watch = OnReactor<Watch?>(nil)
                let new = reactor.watch(
                    pipe.readEnd,
                    handler: Handler { readiness in
                        if let watch = watch.value { reactor.unwatch(watch) }
                        log.append(readiness)
                    }
                )
                watch.value = new
                reactor.setInterest(.readable, of: new)
            }
            pipe.closeWriteEnd()
            #expect(await log.wait(for: 1) == [.readable])
        }
    }

    // On macOS, `poll` reports a hang-up only if an event was asked for.
    #if os(Linux)
        @Test("A hang-up on a watch without interests is reported once and does not make the reactor spin")
        func hangUpWithoutInterest() async throws {
            try await withReactor { reactor in
                let pipe = try TestPipe()
                let log = Record<Readiness>()
                await reactor.perform { _ = reactor.watch(pipe.readEnd, handler: Handler { log.append($0) }) }
                pipe.closeWriteEnd()
                #expect(await log.wait(for: 1) == [[.readable, .writable]])
                #expect(try await reactor.wakeUps(during: .milliseconds(100)) <= 1)
                #expect(log.elements.count == 1)
            }
        }
    #endif

    @Test(
        "A descriptor closed while it is watched is reported as invalid and dropped, and does not make the reactor spin"
    )
    func closedUnderneath() async throws {
        try await withReactor { reactor in
            let log = Record<Readiness>()
            let survivor = try TestPipe()
            let survivorLog = Record<Readiness>()
            let watches = OnReactor<[Watch]>([])
            for _ in 0..<10 {
                let pipe = try TestPipe()
                await reactor.perform {
                    let watch = reactor.watch(pipe.readEnd, handler: Handler { log.append($0) })
                    reactor.setInterest(.readable, of: watch)
                    watches.value.append(watch)
                    pipe.closeReadEnd()
                }
            }
            await reactor.perform {
                let handler = Handler { readiness in
                    survivor.read()
                    survivorLog.append(readiness)
                }
                reactor.setInterest(.readable, of: reactor.watch(survivor.readEnd, handler: handler))
            }
            #expect(await log.wait(for: 10) == Array(repeating: .invalid, count: 10))
            #expect(try await reactor.wakeUps(during: .milliseconds(100)) <= 1)
            #expect(log.elements.count == 10)
            survivor.write()
            #expect(await survivorLog.wait(for: 1) == [.readable])
            // Calls on a dropped watch are allowed and have no effect.
            await reactor.perform {
                for watch in watches.value {
                    reactor.setInterest(.writable, of: watch)
                    reactor.unwatch(watch)
                    reactor.unwatch(watch)
                }
            }
            #expect(log.elements.count == 10)
        }
    }

    @Test("a handler may remove another watch that is ready in the same turn")
    func removeAnother() async throws {
        try await withReactor { reactor in
            let pipes = try [TestPipe(), TestPipe(), TestPipe()]
            for pipe in pipes { pipe.write() }
            let log = Record<Int>()
            await reactor.perform {
                let watches = OnReactor<[Watch]>([])
                for (number, pipe) in pipes.enumerated() {
                    let handler = Handler { _ in
                        for watch in watches.value { reactor.unwatch(watch) }
                        log.append(number)
                        reactor.atEndOfIteration { log.append(-1) }
                    }
                    watches.value.append(reactor.watch(pipe.readEnd, handler: handler))
                }
                for watch in watches.value { reactor.setInterest(.readable, of: watch) }
            }
            // End-of-turn actions run after all handlers of that turn.
            #expect(await log.wait(for: 2) == [0, -1])
        }
    }

    @Test(
        "A handler may clear the interest of another watch that is ready in the same turn, without removing that watch")
    func silenceAnother() async throws {
        try await withReactor { reactor in
            let pipes = try [TestPipe(), TestPipe()]
            for pipe in pipes { pipe.write() }
            let log = Record<Int>()
            let watches = OnReactor<[Watch]>([])
            await reactor.perform {
                for (number, pipe) in pipes.enumerated() {
                    let handler = Handler { _ in
                        pipe.read()
                        for watch in watches.value { reactor.setInterest([], of: watch) }
                        log.append(number)
                        reactor.atEndOfIteration { log.append(-1) }
                    }
                    watches.value.append(reactor.watch(pipe.readEnd, handler: handler))
                }
                for watch in watches.value { reactor.setInterest(.readable, of: watch) }
            }
            #expect(await log.wait(for: 2) == [0, -1])
            await reactor.perform { for watch in watches.value { reactor.setInterest(.readable, of: watch) } }
            #expect(await log.wait(for: 4) == [0, -1, 1, -1])
            // Breaks the retain cycle between the reactor and the handlers.
            await reactor.perform { for watch in watches.value { reactor.unwatch(watch) } }
        }
    }

    @Test("a handler may watch another descriptor")
    func watchFromHandler() async throws {
        try await withReactor { reactor in
            let pipes = try [TestPipe(), TestPipe()]
            let log = Record<Int>()
            let watches = OnReactor<[Watch]>([])
            await reactor.perform {
                @Sendable func watch(_ number: Int, _ then: @escaping () -> Void) {
                    let handler = Handler { _ in
                        pipes[number].read()
                        log.append(number)
                        then()
                    }
                    let watch = reactor.watch(pipes[number].readEnd, handler: handler)
                    watches.value.append(watch)
                    reactor.setInterest(.readable, of: watch)
                }
                watch(0) { watch(1) {} }
            }
            pipes[1].write()
            pipes[0].write()
            #expect(await log.wait(for: 2) == [0, 1])
            await reactor.perform { for watch in watches.value { reactor.unwatch(watch) } }
        }
    }

    @Test("`unwatch` releases a handler that retains its own watch, and the handler's deinit may remove another watch")
    func handlerIsReleased() async throws {
        try await withReactor { reactor in
            let pipes = try [TestPipe(), TestPipe()]
            let gone = Record<String>()
            await reactor.perform {
                let other = OnReactor(reactor.watch(pipes[0].readEnd, handler: Handler { _ in }))
                let held = OnReactor<Watch?>(nil)
                let probe = Probe {
                    reactor.unwatch(other.value)
                    gone.append("handler")
                }
                let handler = Handler { _ in withExtendedLifetime((probe, held)) {} }
                let watch = reactor.watch(pipes[1].readEnd, handler: handler)
                held.value = watch
                reactor.unwatch(watch)
            }
            #expect(await gone.wait(for: 1) == ["handler"])
        }
    }
}
