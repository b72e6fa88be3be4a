import CRawRedis
import Foundation
import Testing

@testable import BenchKit

@Suite struct SampleTests {
    @Test func `rounds are added up, and percentiles are those of all of them`() throws {
        var first = Sample()
        (first.operations, first.seconds, first.byWorker) = (100, 1, [60, 40])
        first.latencies.record(1000, count: 9_980)
        first.latencies.record(1_000_000, count: 20)
        var second = first
        second.errors = 1
        second.firstError = "late"
        let both = Sample.merged([first, second])
        #expect(both.operations == 200 && both.perSecond == 100)
        #expect(both.byWorker == [120, 80] && both.fairness == 1.5)
        #expect(both.errors == 1 && both.firstError == "late")
        #expect(abs(try #require(both.microseconds(percentile: 50)) - 1) < 0.01)
        #expect(abs(try #require(both.microseconds(percentile: 99.9)) - 1000) < 2)
    }

    @Test func `a percentile with fewer than ten figures beyond it is left out`() {
        var sample = Sample()
        sample.latencies.record(1000, count: 999)
        #expect(sample.microseconds(percentile: 50) != nil && sample.microseconds(percentile: 99) == nil)
        sample.latencies.record(1000)
        #expect(sample.microseconds(percentile: 99) != nil && sample.microseconds(percentile: 99.9) == nil)
        #expect(Sample().microseconds(percentile: 50) == nil)
    }

    @Test func `the loops in C count times in the histogram's own classes`() {
        var classes = [UInt64](repeating: 0, count: Int(RAW_TIME_CLASSES))
        var recorded = Sample.emptyHistogram
        for time in (1...20_000).map({ UInt64(exp(Double($0) / 806)) }) {
            raw_count_time(&classes, time)
            recorded.record(time, count: 64)
        }
        let counted = RawContender.latencies(classes, depth: 64)
        #expect(counted.totalCount == recorded.totalCount && recorded.max > 50_000_000_000)
        for percentile in stride(from: 0.0, to: 100, by: 5) {
            #expect(counted.valueAtPercentile(percentile) == recorded.valueAtPercentile(percentile))
        }
        // A time that exceeds all classes is counted in the last one.
        raw_count_time(&classes, .max)
        #expect(classes.last == 1)
    }

    @Test func `the stopped-node ratios include every round, not only the median one`() {
        let quick = (0..<3).map { _ in
            var sample = Sample()
            sample.latencies.record(1_000_000, count: 1000)
            return sample
        }
        var stopped = quick
        stopped[0].latencies.record(50_000_000, count: 100)
        let row = StoppedNodeWorkload.row("stopped", stopped, besides: quick)
        #expect(abs((row.extra["p50_ratio"] ?? 0) - 1) < 0.01)
        #expect(row.extra["p99_ratio"] ?? 0 > 40)
    }

    @Test func `commands of scripts are not taken for commands of the client`() {
        let before = ServerStats(
            info: "total_reads_processed:10\r\ncmdstat_evalsha:calls=5,usec=50,usec_per_call=10.00\r\n")
        let after = ServerStats(
            info: "total_reads_processed:14\r\ncmdstat_evalsha:calls=8,usec=80,x=1\r\ncmdstat_set:calls=6,usec=12\r\n")
        let delta = ServerDelta(from: [before, before], to: [after, after])
        #expect(delta.reads == 8)
        #expect(delta.sent(["evalsha"]) == 6)
        #expect(delta.microseconds(["evalsha"]) == 60)
        #expect(delta.sent(["set"]) == 12)
    }

    @Test func `a server's processor time is that of user and system, and not that of its children`() {
        let before = ServerStats(info: "used_cpu_sys:1.5\r\nused_cpu_user:2.0\r\nused_cpu_sys_children:7.0\r\n")
        let after = ServerStats(info: "used_cpu_sys:2.0\r\nused_cpu_user:2.25\r\nused_cpu_sys_children:9.0\r\n")
        var delta = ServerDelta(from: [before, before], to: [after, after])
        #expect(delta.adding(delta).processorSeconds == 3)
        delta.forgetWhatOthersShare()
        #expect(ServerDelta().adding(delta).processorSeconds == nil)
    }

    @Test func `the library is compared with whichever other one was the fastest in a round`() {
        let rounds = { (pairs: [Int]) in pairs.map { Sample(operations: $0, seconds: 1) } }
        #expect(LockWorkload.ratio(of: rounds([60, 60]), toBestOf: []) == nil)
        #expect(
            LockWorkload.ratio(of: rounds([60, 60]), toBestOf: [rounds([20, 5]), rounds([10, 15])]) == Spread([3, 4]))
    }

    @Test func `a waiter's registration counts as two commands, although scripts also call PTTL`() {
        var delta = ServerDelta()
        delta.calls = ["evalsha": 100, "client|caching": 50, "pttl": 90]
        #expect(delta.sent(["evalsha", "client|caching"]) == 200)
    }

    @Test func `lock commands of other clients are detected, and samples without counters merge to none`() {
        let quiet = ServerStats(info: "cmdstat_info:calls=5,usec=50\r\ncmdstat_evalsha:calls=7,usec=9\r\n")
        var later = quiet
        later.commands["info"]?.calls = 9
        #expect(!ServerDelta(from: [quiet], to: [later]).hasCommandsOfLocks)
        later.commands["evalsha"]?.calls = 8
        #expect(ServerDelta(from: [quiet], to: [later]).hasCommandsOfLocks)
        let sample = Sample()
        #expect(Sample.merged([sample, sample]).server == nil)
    }

    @Test func `another library's report becomes a sample`() throws {
        let report = PeerContender.Report(
            seconds: 2, cpu_us: 500, by_worker: [3, 1], errors: 0, first_error: nil,
            latencies_us: [Double](repeating: 100, count: 30) + [5000])
        let sample = PeerContender.sample(report)
        #expect(sample.operations == 4 && sample.perSecond == 2 && sample.fairness == 3)
        #expect(abs(try #require(sample.microseconds(percentile: 50)) - 100) < 1)
    }
}
