/// The reservation workloads. Each starts a private PostgreSQL, and runs only if `--only` names it.
enum ReservationWorkloads {
    static let all =
        ComparisonWorkload.all.map { comparison in
            Workload(
                name: comparison.name,
                title: comparison.name == ComparisonWorkload.name
                    ? "Holds per second by strategy and store"
                    : "Strategies over more and more items",
                nodes: 1, isDefault: false, isComparable: comparison.name == ComparisonWorkload.name
            ) { try await comparison.run($0) }
        } + SituationWorkload.all.map(\.workload) + [
            WaitingRoomWorkload.workload, BestSeatsWorkload.workload, ShopWorkload.workload,
        ]
}
