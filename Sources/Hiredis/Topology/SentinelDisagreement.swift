import Reactor

/// Remembers the reports of Sentinels that name different masters, so that errors can show them.
struct SentinelDisagreement {
    /// A poll whose reports differ from each other, or from an earlier one.
    private struct Dispute {
        let poll: SentinelPoll
        /// A master that no Sentinel has named in this poll.
        let earlier: SentinelReport?
        /// Whether the client stays on that master.
        let keepsEarlier: Bool
        let time: Instant
    }

    private var dispute: Dispute?
    /// The hosts whose last question has failed. A poll is judged long before a silent host times out in it.
    private var failures: [Int: SentinelPoll.Outcome] = [:]

    /// - Parameters:
    ///   - master: the client's master after this poll.
    ///   - former: its master before this poll. Behind a balancer, Sentinels disagree only from one poll to the next.
    mutating func record(_ poll: SentinelPoll, master: SentinelReport?, former: SentinelReport?, at now: Instant) {
        recordFailures(of: poll)
        let current = poll.reports
        guard let latest = current.max(by: { $0.epoch < $1.epoch }) else { return forgetIfOld(at: now) }
        let hasSeveral = poll.sentinelCount(naming: latest) > 1
        if let known = hasSeveral ? master : former, known.epoch >= latest.epoch,
            !current.contains(where: known.namesSameMaster)
        {
            dispute = Dispute(poll: poll, earlier: known, keepsEarlier: known == master, time: now)
        } else if !current.nameOneMaster {
            dispute = Dispute(poll: poll, earlier: nil, keepsEarlier: false, time: now)
        } else if hasSeveral && poll.isComplete || quotesFailedHost {
            dispute = nil
        }
        forgetIfOld(at: now)
    }

    private mutating func recordFailures(of poll: SentinelPoll) {
        for (host, outcome) in poll.outcomes.enumerated() {
            switch outcome {
            case .pending: break
            case .reported: failures[host] = nil
            case .refused, .silent: failures[host] = outcome
            }
        }
    }

    private var quotesFailedHost: Bool {
        guard let outcomes = dispute?.poll.outcomes else { return false }
        return failures.keys.contains { outcomes[$0] == .reported }
    }

    private mutating func forgetIfOld(at now: Instant) {
        if let dispute, now - dispute.time >= SentinelArbiter.streakTime { self.dispute = nil }
    }

    /// `nil` while the Sentinels agree.
    ///
    /// - Parameter hosts: the names of the URL's hosts.
    func sentence(about service: String, hosts: [String]) -> String? {
        guard let dispute else { return nil }
        let claims = dispute.poll.reports.map { "\($0.sentinel) names \($0.claim)" }.joined(separator: ", ")
        var sentences = ["The Sentinels disagreed about the master of \(service) when they were last asked: \(claims)."]
        if let earlier = dispute.earlier {
            sentences.append("This client \(dispute.keepsEarlier ? "still uses" : "has left") \(earlier.claim).")
        }
        let missing = failures.keys.sorted()
        for host in missing {
            let trouble = failures[host] == .silent ? "does not respond" : "names no master"
            sentences.append("\(hosts[host]) \(trouble).")
        }
        if dispute.keepsEarlier, !missing.isEmpty {
            sentences.append(
                "A client keeps its master until a majority of the URL's Sentinels names another. Bring "
                    + "\(missing.map { hosts[$0] }.joined(separator: " and ")) back, or restart the client if the "
                    + "master has been replaced.")
        } else {
            sentences.append("If that lasts, correct or stop each Sentinel that names a wrong master.")
        }
        return sentences.joined(separator: " ")
    }
}

extension SentinelReport {
    fileprivate var claim: String { "\(endpoint.location) (epoch \(epoch))" }
}
