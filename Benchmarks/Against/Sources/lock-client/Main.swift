@main
struct Main {
    static func main() async {
        await Harness.serve { role in
            guard case .contest(let contest, let urls, let isPrivate) = role else { return }
            try await contest.serve(urls, isPrivate: isPrivate)
        }
    }
}
