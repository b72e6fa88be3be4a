/// The engine's failures as sentences.
extension LockError {
    static func cancelledWait(_ names: [String]) -> LockError {
        LockError(.cancelled, "The task was cancelled while it waited for the lock \(names.quoted).", names: names)
    }

    static func spentHandle(_ names: [String], isRelease: Bool = false) -> LockError {
        LockError(
            .leaseLost(.taken),
            "The lock \(names.quoted) cannot be \(isRelease ? "released" : "resumed"): it has expired or was broken, the "
                + "servers have lost it, or its handle was used before or belongs to another lock. Others may hold it now.",
            names: names)
    }

    static func undecided(_ round: HandleRound, _ terms: LockTerms, _ reports: [NodeReport]) -> LockError {
        let names: [String] = terms.nameStrings
        if round.isRefused { return .refusedByNodes(reports, names: names, under: terms.names[0].prefix) }
        guard round.isDeletion else {
            return LockError.unanswered(to: "find the lock \(names.quoted)", names: names, nodes: reports)
                .describingHandle(mayBeSpent: false)
        }
        return LockError(
            .releaseUnconfirmed,
            "The release of \(names.quoted) was not confirmed. If the lock is still held, you can release it with the "
                + "same handle, or it expires within its ttl.", names: names, nodes: reports)
    }

    /// Adds what has become of the detached lock.
    func describingHandle(mayBeSpent: Bool) -> LockError {
        let sentence: String =
            mayBeSpent
            ? "The handle may be spent. In that case the lock is released, or expires within its ttl."
            : "The lock is unchanged, and you can use its handle until the lock expires."
        return LockError(code, "\(message) \(sentence)", names: names, nodes: nodes)
    }

    static func tooManyWaiters(_ names: [String], _ limit: Int) -> LockError {
        LockError(
            .overloaded,
            "\(limit) tasks of this process wait for locks already; retry later, or raise `maximumWaiters`.",
            names: names)
    }

    static func fullQueue(_ names: [String]) -> LockError {
        LockError(
            .overloaded,
            "The queue of the lock \(names.quoted) already has \(LockTicket.mostWaiting) waiters, which is the "
                + "limit; try again later.",
            names: names)
    }

    /// The error for a request that a majority must answer; `nil` if a majority has answered.
    static func tooFewAnswers(
        _ responses: [NodeResponse], of labels: [String], to purpose: String, _ name: String, under prefix: KeyPrefix
    )
        -> LockError?
    {
        let quorum = Quorum(of: labels.count)
        let failures = responses.compactMap(\.failure)
        guard quorum.isPrevented(by: failures.count) else { return nil }
        let reports = zip(labels, responses).map { NodeReport($1.failure?.outcome ?? .notNeeded, at: $0) }
        if quorum.isPrevented(by: failures.count { $0.effect == .permanent }) {
            return .refusedByNodes(reports, names: [name], under: prefix)
        }
        return .unanswered(to: "\(purpose) \([name].quoted)", names: [name], nodes: reports)
    }

    static func unanswered(to purpose: String, names: [String], nodes: [NodeReport]) -> LockError {
        let sentence: String =
            nodes.count == 1
            ? "The request to \(purpose) has failed; check that the server runs and can be reached."
            : "Too few nodes answered to \(purpose); check that they run and can be reached."
        return .outage(sentence, names: names, nodes: nodes)
    }

    static func stillHeld(
        _ names: [String], _ reports: [NodeReport], waited: Duration, heldHere: Bool, by holderName: String? = nil
    ) -> LockError {
        let other = holderName.map(HolderName.quoted) ?? "someone else"
        let holder = heldHere ? "held or waited for in this process" : "held by \(other)"
        let sentence =
            "The lock \(names.quoted) was still \(holder) after \(waited.inSeconds); "
            + "try again later, or wait longer."
        return LockError(.waitTimedOut, sentence, names: names, nodes: reports, holderName: holderName)
    }

    static func late(_ names: [String], _ reports: [NodeReport]) -> LockError {
        LockError(
            .quorumUnreachable,
            "The lock \(names.quoted) was granted, but so late that less than its minimum validity was left; look for a stalled "
                + "process or a slow network, or use a longer ttl.", names: names, nodes: reports)
    }

    static func tooFar(_ terms: LockTerms, _ reports: [NodeReport], roundTrip: Duration) -> LockError {
        let names = terms.nameStrings
        let times = terms.times
        return LockError(
            .quorumUnreachable,
            "The lock \(names.quoted) was not requested: responses take \(roundTrip.inSeconds), and with its ttl of "
                + "\(times.ttl.inSeconds) they must come within \(times.longestNodeTimeout.inSeconds); "
                + (times.isNodeTimeoutFixed ? "raise `nodeTimeout`, or leave it unset." : "use a longer ttl."),
            names: names, nodes: reports)
    }

    static func unreachable(_ request: LockRequest, _ reports: [NodeReport], of nodes: NodeGroup, waited: Duration)
        -> LockError
    {
        let names = request.terms.nameStrings
        let guardStatus: GuardStatus? = nodes.guardStatus(of: request.terms.names)
        // A promotion is no restart, so it gets its own explanation even if there is a quarantine, too.
        let meetsQuarantine: Bool = request.terms.times.guardTime != nil && nodes.lastPause?.isPromoted != true
        let hasOtherGuard: Bool = guardStatus != nil || meetsQuarantine
        guard
            let reason = guardStatus?.sentence(for: reports[0])
                ?? (hasOtherGuard ? nil : pause(reports[0], nodes.lastPause))
        else {
            return unreachable(names, reports, waited: waited, nodes.initAdvice)
        }
        return LockError.outage("The lock \(names.quoted) was not granted: \(reason)", names: names, nodes: reports)
    }

    /// Explains a single server's pause.
    private static func pause(_ report: NodeReport, _ pause: RestartPause?) -> String? {
        guard case .quarantined = report.outcome else { return nil }
        let sentence: String = "\(report); try again then."
        return pause.map { "\(sentence) \($0.explanation)" } ?? sentence
    }

    private static func unreachable(_ names: [String], _ reports: [NodeReport], waited: Duration, _ advice: InitAdvice)
        -> LockError
    {
        if let abstention = abstention(reports, advice) {
            return .outage("The lock \(names.quoted) was not granted: \(abstention)", names: names, nodes: reports)
        }
        let waited = waited.inSeconds
        if let refusal = decisiveRefusal(reports) {
            return .outage(
                "The lock \(names.quoted) was not granted within \(waited): \(refusal)", names: names, nodes: reports)
        }
        return .unanswered(to: "take the lock \(names.quoted) within \(waited)", names: names, nodes: reports)
    }

    /// The refusal of a node that is running but cannot grant locks now, for example because it is out of memory.
    /// Returns `nil` if the nodes that did not answer prevent a majority by themselves.
    private static func decisiveRefusal(_ reports: [NodeReport]) -> String? {
        let unanswered = reports.count {
            switch $0.outcome {
            case .unreachable, .timedOut: true
            default: false
            }
        }
        guard !Quorum(of: reports.count).isPrevented(by: unanswered) else { return nil }
        return reports.first { if case .refused = $0.outcome { true } else { false } }?.reasonWithAddress
    }

    /// Explains how the restart guard or a skewed clock prevents a majority; `nil` if neither is the cause.
    private static func abstention(_ reports: [NodeReport], _ advice: InitAdvice) -> String? {
        var unreachable = 0
        var quarantined: [(node: String, remaining: Duration)] = []
        var skewed: [String] = []
        for report in reports {
            switch report.outcome {
            case .quarantined(let remaining): quarantined.append((report.node, remaining))
            case .clockSkewed: skewed.append(report.node)
            case .unreachable, .timedOut, .refused, .unreplicated: unreachable += 1
            case .won, .heldByOther, .notNeeded: break
            }
        }
        guard !Quorum(of: reports.count).isPrevented(by: unreachable) else { return nil }
        if let longest = quarantined.map(\.remaining).max() {
            return
                "\(quarantined.map(\.node).joined(separator: ", ")) restarted, or \(quarantined.count == 1 ? "was" : "were") "
                + "emptied or added, and may have forgotten locks that are held; wait another \(longest.inSeconds) (or run "
                + "\(advice), if the fleet has never granted a lock)."
        }
        return skewed.isEmpty
            ? nil : "the clock of \(skewed.joined(separator: ", ")) is off; synchronize the nodes' clocks."
    }

    static func noFencing(_ names: [String], _ reports: [NodeReport]) -> LockError {
        LockError(
            .fencingUnavailable,
            "A majority granted the lock \(names.quoted), but in each attempt its fencing token had already "
                + "been given to another client; try again.",
            names: names, nodes: reports)
    }

    /// Whether an ACL denied access to a key. The wording differs between Redis versions, and most do not name the key.
    private static func deniesKey(_ reason: String) -> Bool {
        reason.contains("key") && ["permissions to access", "can't access"].contains(where: reason.contains)
    }

    static func refusedByNodes(_ reports: [NodeReport], names: [String] = [], under prefix: KeyPrefix) -> LockError {
        let keyspace: Keyspace = Keyspace(prefix)
        let refusal = reports.first { if case .refused = $0.outcome { true } else { false } }
        let reason = refusal?.reasonWithAddress ?? "no reason given"
        let sentence =
            if reason.contains("WRONGTYPE") {
                "The key \(names.map { prefix.description + $0 }.quoted) holds a value that is not a lock, or one of "
                    + "\"\(keyspace.sequenceKey)\", \"\(keyspace.lanesKey)\" and \"\(keyspace.bootKey)\" holds a "
                    + "value that is not fencing data; choose another name, or delete that key. \(reason)"
            } else if reason.contains("CROSSSLOT") {
                "The server checks hash slots, but is not a Cluster; it may be a sharded Redis Enterprise database. "
                    + "Set `keyPrefix` to a prefix with a hash tag, such as \"shop:{locks}:\", which puts all keys of the "
                    + "locks into one slot, or use a database of one shard. \(reason)"
            } else if refusal?.cause == .hiddenTerm {
                "The failover guard cannot work on this server: \(reason)"
            } else if refusal?.cause == .infoRefusedInScript {
                "The failover guard calls INFO inside a script, which this server forbids, as Redis Cloud does. Allow it, use "
                    + "Redlock, or set `failoverGuard = .unsafeOff` and rely on fencing tokens after a failover. \(reason)"
            } else if deniesKey(reason), !prefix.isEmpty {
                "The Redis user may not access the keys under `keyPrefix`. Grant it \"~\(prefix)* &\(prefix)*\", as "
                    + "`docs/operating/redis.md#the-user` describes, or use the prefix that it has been granted. \(reason)"
            } else if let name = names.lazy.compactMap({ try? LockName($0) }).first, deniesKey(reason) {
                "The Redis user may not access a key of the lock \([name.string].quoted). Allow the keys "
                    + "\(Keyspace.patterns(of: name).quoted), as `docs/operating/redis.md#the-user` describes. If the user is "
                    + "limited to one prefix, set `keyPrefix` to it instead. \(reason)"
            } else if ["NOPERM", "can't run this command", "ACL failure in script"].contains(where: reason.contains) {
                "The server or its Redis user does not allow a command that locks need; grant the permissions "
                    + "that `docs/operating/redis.md#the-user` lists. "
                    + reason
            } else {
                "The server cannot be used as a lock node until a setting is changed: \(reason)"
            }
        return LockError(.misconfigured, sentence, names: names, nodes: reports)
    }
}

extension [String] {
    /// `"a"`, or `"a", "b"`.
    package var quoted: String { map { "\"\($0)\"" }.joined(separator: ", ") }
}
