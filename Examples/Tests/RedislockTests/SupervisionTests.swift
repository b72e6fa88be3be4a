import RedisLocks
import Testing

@testable import RedislockKit

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

@Suite("The supervision of a command", .timeLimit(.minutes(5)))
struct SupervisionTests {
    private static func running() -> Supervision {
        var machine = Supervision()
        #expect(machine.handle(.acquired) == [.start])
        return machine
    }

    @Test("Supervision finishes with the command's status when the command exits")
    func plain() {
        var machine = Self.running()
        #expect(machine.handle(.ended(.exited(3))) == [.finish(.ended(.exited(3)))])
    }

    @Test("Supervision reports a command that cannot be started")
    func notStarted() {
        var machine = Self.running()
        #expect(machine.handle(.notStarted(ENOENT)) == [.finish(.notStarted(ENOENT))])
    }

    @Test("A signal while acquiring stops the acquisition, and supervision finishes without starting the command")
    func interrupted() {
        var machine = Supervision()
        #expect(machine.handle(.signal(SIGTERM, fromTerminal: false)) == [.stopAcquiring])
        #expect(machine.handle(.signal(SIGINT, fromTerminal: true)) == [])
        #expect(machine.handle(.acquired) == [.finish(.interrupted(SIGTERM))])
    }

    @Test("Ctrl-C from the terminal stops the acquisition")
    func interruptedFromTerminal() {
        var machine = Supervision()
        #expect(machine.handle(.signal(SIGINT, fromTerminal: true)) == [.stopAcquiring])
    }

    @Test("Supervision forwards signals, except those that the terminal has already sent to the command")
    func forwards() {
        var machine = Self.running()
        #expect(machine.handle(.signal(SIGHUP, fromTerminal: false)) == [.send(SIGHUP)])
        #expect(machine.handle(.signal(SIGINT, fromTerminal: true)) == [.noteKeyPress(SIGINT)])
        #expect(machine.handle(.signal(SIGINT, fromTerminal: false)) == [.send(SIGINT)])
    }

    @Test("After a lost lease, supervision terminates all processes, and waits until none is left")
    func lost() {
        var machine = Self.running()
        #expect(machine.handle(.leaseLost(.taken)) == [.endAll])
        #expect(machine.handle(.signal(SIGHUP, fromTerminal: false)) == [.send(SIGHUP)])
        #expect(machine.handle(.ended(.signalled(SIGKILL))) == [.askOthers(isHeld: false)])
        #expect(machine.handle(.signal(SIGTERM, fromTerminal: false)) == [])
        #expect(machine.handle(.noneLeft) == [.finish(.leaseLost(.taken, .signalled(SIGKILL)))])
    }

    @Test("After a lost lease, the command's descendants are asked to exit even if Ctrl-C was pressed before")
    func lostAfterKeyPress() {
        var machine = Self.running()
        #expect(machine.handle(.signal(SIGINT, fromTerminal: true)) == [.noteKeyPress(SIGINT)])
        #expect(machine.handle(.leaseLost(.taken)) == [.endAll])
        #expect(machine.handle(.signal(SIGINT, fromTerminal: true)) == [.noteKeyPress(SIGINT)])
        #expect(machine.handle(.ended(.exited(0))) == [.askOthers(isHeld: false)])
        #expect(machine.handle(.noneLeft) == [.finish(.leaseLost(.taken, .exited(0)))])
    }

    @Test(
        "Descendants are terminated when the command exits after a termination signal, whoever sent it",
        arguments: [SIGINT, SIGTERM, SIGHUP, SIGQUIT], [true, false])
    func leftBehind(signal: Int32, fromTerminal: Bool) {
        var machine = Self.running()
        _ = machine.handle(.signal(signal, fromTerminal: fromTerminal))
        #expect(machine.isToldToEnd)
        #expect(machine.handle(.ended(.exited(5))) == [.endAll, .askOthers(isHeld: true)])
        var other = machine
        #expect(machine.handle(.noneLeft) == [.finish(.ended(.exited(5)))])
        #expect(other.handle(.leaseLost(.expired)) == [.askOthers(isHeld: false)])
        #expect(other.handle(.noneLeft) == [.finish(.leaseLost(.expired, .exited(5)))])
    }

    @Test(
        "Descendants are terminated when the command did not exit by itself",
        arguments: [.signalled(SIGKILL), CommandEnd.unseen])
    func killed(end: CommandEnd) {
        var machine = Self.running()
        #expect(machine.handle(.ended(end)) == [.endAll, .askOthers(isHeld: true)])
        #expect(!machine.isToldToEnd)
        #expect(machine.handle(.signal(SIGUSR1, fromTerminal: false)) == [])
        #expect(!machine.isToldToEnd)
        #expect(machine.handle(.signal(SIGTERM, fromTerminal: false)) == [])
        #expect(machine.isToldToEnd, "SIGTERM cancels the minimum hold")
        #expect(machine.handle(.noneLeft) == [.finish(.ended(end))])
    }

    @Test("SIGUSR1 and SIGUSR2 do not count as requests to terminate", arguments: [SIGUSR1, SIGUSR2])
    func otherSignals(signal: Int32) {
        var machine = Self.running()
        _ = machine.handle(.signal(signal, fromTerminal: false))
        #expect(!machine.isToldToEnd)
        #expect(machine.handle(.ended(.exited(0))) == [.finish(.ended(.exited(0)))])
    }

    @Test("A lease that expired before the command could start is reported as lost")
    func tooLate() {
        var machine = Self.running()
        #expect(machine.handle(.notStarted(ETIMEDOUT)) == [.finish(.leaseLostBeforeStart)])
        var other = Self.running()
        _ = other.handle(.leaseLost(.expired))
        #expect(other.handle(.notStarted(ETIMEDOUT)) == [.finish(.leaseLostBeforeStart)])
    }

    @Test("A command is not started if the lease has no time left")
    func notStartedTooLate() async {
        let command = Command(CommandLineBytes("sh", "-c", "exit 0"), variables: [])
        let error: Int32? = await withCheckedContinuation { continuation in
            command.start(
                remaining: { .zero },
                onEnd: { _ in continuation.resume(returning: nil) },
                onFailure: { continuation.resume(returning: $0) })
        }
        #expect(error == ETIMEDOUT)
    }

    @Test("Supervision ignores all events after it has finished")
    func finished() {
        var machine = Self.running()
        _ = machine.handle(.ended(.exited(0)))
        #expect(machine.handle(.leaseLost(.expired)) == [])
        #expect(machine.handle(.signal(SIGTERM, fromTerminal: false)) == [])
        #expect(machine.handle(.noneLeft) == [])
    }

    @Test("CommandEnd decodes the status that waitpid returns")
    func waitStatus() {
        #expect(CommandEnd(waitStatus: 0) == .exited(0))
        #expect(CommandEnd(waitStatus: 74 << 8) == .exited(74))
        #expect(CommandEnd(waitStatus: SIGKILL) == .signalled(SIGKILL))
        #expect(CommandEnd(waitStatus: SIGSEGV | 0x80) == .signalled(SIGSEGV), "with a core dump")
        #expect(CommandEnd.signalled(SIGTERM).status.code == 143)
    }
}
