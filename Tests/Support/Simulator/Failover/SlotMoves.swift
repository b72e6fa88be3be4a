import HistoryChecking

/// Moves a Cluster's slots back and forth while clients lock names of one or two hash tags. No lease may be lost as a
/// result.
struct SlotMoves {
    private let world: FailoverSimulation
    private var loop: EventLoop { world.loop }

    init(_ world: FailoverSimulation) {
        self.world = world
    }

    func play() {
        guard let slots = world.slots else { return }
        let (first, second) = (Dataset.names[0], Dataset.names[1])
        for longest in [Int64.ms(50), .ms(50), FailoverSimulation.ttl * 2] {
            world.addClient([
                .init(names: [[first], [second], [first, second]], wait: 0...Int64.ms(500), hold: 0...longest)
            ])
        }
        for _ in 0..<4 {
            pass(upTo: FailoverSimulation.ttl)
            move(loop.random.below(Dataset.names.count), in: slots)
        }
        pass(upTo: FailoverSimulation.ttl)
        for operation in world.log.history.operations where operation.ended != nil {
            let sentence = "Operation \(operation.id) was lost, although nothing failed."
            world.report(Violation(.lostInVain, sentence, operations: [operation.id]))
        }
    }

    private func move(_ tag: Int, in slots: SlotTable) {
        loop.log("the slot of \(Dataset.names[tag].string) begins to move")
        slots.beginMove(of: tag)
        // Otherwise all keys move at once, as in an atomic migration.
        if loop.random.chance(750) {
            let keys = [Dataset.names[tag].bytes, Dataset.streamKey]
            for key in loop.random.chance(500) ? keys : keys.reversed() {
                pass(upTo: .ms(100))
                slots.migrate(key, of: tag)
            }
            pass(upTo: FailoverSimulation.ttl * 3 / 2)
        }
        slots.finishMove(of: tag)
        loop.log("the slot of \(Dataset.names[tag].string) has moved")
    }

    private func pass(upTo limit: Int64) {
        let duration = loop.random.between(0, limit)
        loop.run(for: duration)
    }
}
