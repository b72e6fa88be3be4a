import Hiredis
import Reactor

/// Finds out once which term a master has, and when its pause ends: from its record, or else by the rules.
struct TermInquiry {
    let master: any ReplicatedMaster
    let confirmer: Confirmer
    let rules: TermRules
    let timers: any TimerScheduler
    /// For each step.
    let timeout: Duration
    /// Called once, also with the last reading if there was one.
    let completion: (Result<Term, NodeFailure>, MasterReading?) -> Void

    private static let interrupted = NodeFailure(.notApplied, .unreachable("its master has just changed"))

    private var deadline: Instant { timers.now + timeout }

    func run() {
        read(after: nil) { reading in
            if let end = reading.pauseEnd {
                return completion(.success(Term(id: reading.term, pauseEnd: end)), reading)
            }
            if let shortage = rules.shortage(at: reading) { return fail(shortage, reading) }
            guard rules.needsTerm else { return decidePause(reading, connection: master.connectionNumber) }
            confirmProbe(reading, connection: master.connectionNumber)
        }
    }

    /// The pause must not begin before a majority follows: until then the former master may grant.
    private func confirmProbe(_ reading: MasterReading, connection: UInt64) {
        let deadline = deadline
        confirmer.confirm(by: deadline, { master.writeProbe(deadline: deadline, completion: $0) }) { response in
            if let failure = response.failure { return fail(failure, reading) }
            decidePause(reading, connection: connection)
        }
    }

    private func decidePause(_ reading: MasterReading, connection: UInt64) {
        readReplicas(of: reading) { replicas in
            read(after: reading) { later in
                guard later.term == reading.term, master.connectionNumber == connection else {
                    return fail(Self.interrupted, later)
                }
                record(Term(id: later.term, pauseEnd: rules.pauseEnd(of: later, replicas: replicas)), later)
            }
        }
    }

    private func readReplicas(of reading: MasterReading, then next: @escaping ([ReplicaReading]) -> Void) {
        guard rules.mayInherit(reading), !reading.replicas.isEmpty else { return next([]) }
        // One that is listed twice must not be two witnesses.
        let replicas = reading.distinctReplicas
        var answers: [ReplicaReading] = []
        var open = replicas.count
        for replica in replicas {
            master.readReplica(at: replica) { answer in
                open -= 1
                if let answer, !answers.contains(where: { $0.runID != nil && $0.runID == answer.runID }) {
                    answers.append(answer)
                }
                if open == 0 { next(answers) }
            }
        }
    }

    private func record(_ term: Term, _ reading: MasterReading) {
        guard rules.recordsTerms else { return completion(.success(term), reading) }
        master.record(term, deadline: deadline) { result in
            switch result {
            case .success(let kept?): completion(.success(kept), reading)
            case .success(nil): fail(Self.interrupted, reading)
            case .failure(let failure): fail(failure, reading)
            }
        }
    }

    private func read(after last: MasterReading?, then next: @escaping (MasterReading) -> Void) {
        master.readMaster(deadline: deadline) { result in
            switch result {
            case .success(let reading):
                if let surplus = rules.surplus(at: reading) { fail(surplus, reading) } else { next(reading) }
            case .failure(let failure): fail(failure, last)
            }
        }
    }

    /// Whatever came of these requests, no lock was asked for.
    private func fail(_ failure: NodeFailure, _ reading: MasterReading?) {
        var failure: NodeFailure = failure
        if failure.effect == .ambiguous { failure.effect = .notApplied }
        completion(.failure(failure), reading)
    }
}
