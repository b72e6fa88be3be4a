import Reactor

extension RedisURL {
    /// How many addresses of a name are used. With more, each would start too late to connect in time.
    static let addressLimit: Int = 8

    /// The host, if it is a name that must be looked up before connecting.
    var unresolvedHost: String? {
        guard address == nil, case .tcp(let host, _) = endpoint, !Resolver.isNumeric(host) else { return nil }
        return host
    }

    /// Valid only if ``unresolvedHost`` is `nil`.
    var linkAddress: LinkAddress {
        switch endpoint {
        case .tcp(let host, let port): .tcp(address: address ?? host, port: port)
        case .unix(let path): .unix(path: path)
        }
    }

    /// Returns this URL once for each address that the lookup has found.
    func addresses(from lookup: Result<[String], Resolver.LookupFailure>) -> Result<[RedisURL], RedisError> {
        switch lookup {
        case .success(let found): .success(found.prefix(Self.addressLimit).map(at(address:)))
        case .failure(let failure):
            .failure(RedisError(.resolutionFailed, "Could not find the address of \(location): \(failure.text)."))
        }
    }

    var lookupTimeout: RedisError {
        RedisError(.resolutionFailed, "The name service did not find \(location) in time.")
    }

    private func at(address: String) -> RedisURL {
        var url: RedisURL = self
        url.address = address
        return url
    }
}
