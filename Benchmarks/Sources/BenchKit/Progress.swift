import Foundation

/// Shows what is being measured. A terminal gets one line that is rewritten, and other outputs get a line per workload.
final class Progress {
    private let isTerminal = isatty(2) == 1
    private let workloads: Int
    private var begun = 0
    private var last = ""

    /// - Parameter workloads: how many will be run.
    init(workloads: Int) {
        self.workloads = workloads
    }

    func step(_ workload: String, _ what: String) {
        if workload != last { begun += 1 }
        let share = workloads > 1 ? "\(min(begun, workloads))/\(workloads) " : ""
        if isTerminal {
            write("\r\u{1B}[K\(share)\(workload): \(what)")
        } else if workload != last {
            write("\(share)\(workload)\n")
        }
        last = workload
    }

    func note(_ sentence: String) {
        write((isTerminal ? "\r\u{1B}[K" : "") + sentence + "\n")
    }

    func finish() {
        if isTerminal { write("\r\u{1B}[K") }
    }

    private func write(_ text: String) {
        FileHandle.standardError.write(Data(text.utf8))
    }
}
