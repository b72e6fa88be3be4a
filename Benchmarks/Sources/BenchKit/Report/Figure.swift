/// Readable titles for the figures that only some workloads have.
enum Figure {
    static func title(_ name: String) -> String {
        titles[name] ?? name.replacing("_", with: " ")
    }

    private static let titles = [
        "cpu_percent": "processor %", "p50_ratio": "p50", "p99_ratio": "p99", "cost_of_fencing": "cost",
        "renewals_per_s": "renewals/s", "renewals_per_read": "renewals in one read", "lease_count": "leases",
        "owner_changes_per_s": "changes of owner/s", "process_changes_per_s": "changes of process/s",
        "owner_changes_to_raw": "changes of owner to raw", "least_share": "poorest process' share",
        "decided_in_1s_percent": "decided in 1 s, %", "decision_p50_ms": "p50 ms", "decision_p99_ms": "p99 ms",
        "near_holds_per_s": "holds/s of a near process", "far_holds_per_s": "holds/s of a far process",
        "far_round_trip_us": "round trip of a far process in us", "round_s": "seconds of a round",
        "percent_of_a_core": "% of a core", "bytes_per_waiter": "bytes a waiter",
        "bytes_per_sleeping_task": "bytes a sleeping task", "cancel_ms": "cancelled in ms",
        "peak_to_mean": "busiest half second to mean",
        "killed_holder_ms": "after a killed holder's time in ms", "refused_p99_us": "refused p99 us",
        "longest_us": "longest us", "release_p50_us": "release p50 us",
        "share_of_ideal": "changes of owner to ideal", "holds_to_ideal": "holds to ideal",
        "ratio_to_best_peer": "to the fastest other library", "bystander_p50_ms": "unrelated buyer, median ms",
        "bystander_max_ms": "unrelated buyer, longest ms", "greatest_lag_ms": "greatest lag, ms",
        "turn_percent": "time with the turn, %",
        "failed_percent": "failed %", "peak_mib": "peak MiB",
    ]

    /// Lists the row's extra figures. If all fault counts are zero, it replaces them with "no fault".
    static func text(of row: ResultRow, without columns: [String]) -> String {
        let extra = row.extra.filter { !columns.contains($0.key) }
        let isClean = faults.allSatisfy { extra[$0] == 0 }
        let figures = extra.filter { !isClean || !faults.contains($0.key) }.sorted { $0.key < $1.key }
            .map { name, value in
                let range = row.spreads[name].map { " (\($0.min.plain) to \($0.max.plain))" }
                return "\(title(name)) \(value.plain)\(range ?? "")"
            }
        return ((isClean ? ["no fault"] : []) + figures).joined(separator: ", ")
    }

    private static let faults = ["oversell", "lost", "duplicate", "deadlock"]

    /// The suffix that marks a run behind a relay, such as `, 0.30 ms added`.
    static func suffix(for delay: Duration) -> String {
        delay > .zero ? ", \((delay / .milliseconds(1)).short) ms added" : ""
    }

    /// `1 item`, `1,000 items`.
    static func count(_ number: Int, _ noun: String) -> String {
        "\(Double(number).plain) \(noun)\(number == 1 ? "" : "s")"
    }
}

extension Double {
    /// Like ``short``, but without decimal places for a whole number.
    var plain: String { self == rounded() && abs(self) < 1000 ? formatted(0) : short }
}
