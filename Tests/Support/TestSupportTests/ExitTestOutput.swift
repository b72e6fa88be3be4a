import TestSupport
import Testing

// In Swift 6.2, the body of an exit test cannot capture values, so it reports to its test on standard output.

func printUnbuffered(_ text: String) {
    print(text, terminator: "")
    fflush(nil)
}

extension ExitTest.Result {
    var output: String { String(decoding: standardOutputContent, as: UTF8.self) }
}
