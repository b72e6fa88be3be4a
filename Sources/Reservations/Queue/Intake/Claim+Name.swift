extension Claim {
    /// The name under which the claim is queued. The service gives every claim a key, and stores refuse to queue one
    /// without.
    var name: RequestName { RequestName(caller: holder, key: request?.key ?? "") }
}
