/// The keywords may include passwords, so printing or dumping the options shows only the hosts and ports.
extension ConnectionOptions: CustomStringConvertible, CustomReflectable {
    package var description: String { location }
    package var customMirror: Mirror { Mirror(self, children: ["location": location]) }
}
