import Foundation

// A worker process for tests that run several processes on one store and kill them.
// Ignore SIGPIPE, because the reader of a pipe may just have been killed.
signal(SIGPIPE, SIG_IGN)
let arguments = Array(CommandLine.arguments.dropFirst())

switch arguments.first {
case "open" where arguments.count >= 2:
    Parent.follow()
    await SQLiteFile.open(arguments[1], asNobody: arguments.last == "nobody")
case "hang" where arguments.count == 2:
    Parent.follow()
    try await SQLiteFile.hang(arguments[1])
case "buy" where arguments.count == 4:
    Parent.follow()
    try await SQLiteFile.buy(arguments[1], name: arguments[2], items: Int(arguments[3]) ?? 1)
case "hostile-environment" where arguments.count == 2:
    Parent.follow()
    try await HostileEnvironment.run(arguments[1])
case "torture-buyer":
    Parent.follow()
    try await Buyer(arguments.dropFirst()).run()
case "consumer":
    Parent.follow()
    try await ConsumerProcess.run(Options(arguments.dropFirst()))
case "line-owner":
    Parent.follow()
    try await LineOwner.run(arguments.dropFirst())
case "line-steps":
    exit(try await LineSteps.run(arguments.dropFirst()) ? 0 : 1)
case "mixed-shop" where arguments.count == 2:
    try await MixedShop.run(till: arguments[1])
case "torture":
    exit(try await Torture.run(arguments.dropFirst()) ? 0 : 1)
default:
    say(
        """
        usage: reservation-worker torture [--store postgresql|sqlite] [--line yes] [--seconds N] [--workers N]
                   [--mutant fence|editFence|failing|forgetful|twice]
               reservation-worker line-steps [--store postgresql|sqlite]
               (and what tests start: consumer, line-owner, open, hang, buy, hostile-environment, torture-buyer, mixed-shop)
        """)
    exit(64)
}
