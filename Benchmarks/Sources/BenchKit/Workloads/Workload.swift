/// Something that can be measured.
struct Workload: Sendable {
    let name: String
    let title: String
    /// The number of servers that it needs. With fewer, it skips the parts that it cannot run.
    let nodes: Int
    /// Whether it runs without `--only`.
    var isDefault = true
    /// Whether it stops, pins or delays servers, and so needs private ones.
    var isPrivateOnly = false
    /// Whether it can run the library of another commit, too.
    var isComparable = false
    /// The default delays to add to its round trips, with one run for each.
    var delays: [Duration] = [.zero]
    let run: @Sendable (Context) async throws -> Outcome

    /// All workloads, in the order of the reports.
    static let all: [Workload] =
        LockWorkload.all.map(\.workload) + [ContentionWorkload.workload] + ContestWorkload.all.map(\.workload) + [
            Workload(name: RenewalWorkload.name, title: "Renewing many leases", nodes: 1) {
                try await RenewalWorkload().run($0)
            },
            Workload(
                name: StoppedNodeWorkload.name, title: "1 of 5 nodes does not answer", nodes: 5, isPrivateOnly: true
            ) { try await StoppedNodeWorkload().run($0) },
            Workload(name: FencingWorkload.name, title: "What a fencing token costs", nodes: 5) {
                try await FencingWorkload().run($0)
            },
            Workload(name: WakeWorkload.name, title: "From a release to the next holder", nodes: 1) {
                try await WakeWorkload().run($0)
            },
            Workload(name: CrowdWorkload.name, title: "Many tasks wait for names that are held", nodes: 1) {
                try await CrowdWorkload($0).run()
            },
            Workload(name: ScaleWorkload.name, title: "How cost grows", nodes: 9, isDefault: false) {
                try await ScaleWorkload($0).run()
            },
            TopologyWorkload.workload, FairnessWorkload.workload, FairnessWorkload.thousandClients,
        ] + ReservationWorkloads.all

    /// Returns the workloads with these names, or the default ones if there are no names.
    static func selected(_ names: [String]) -> [Workload] {
        if names.isEmpty { return all.filter(\.isDefault) }
        return all.filter { names.contains($0.name) }
    }
}
