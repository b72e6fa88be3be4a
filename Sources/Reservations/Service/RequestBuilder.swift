/// Checks what callers ask for, and makes the store's requests of it. It asks no store.
struct RequestBuilder: Sendable {
    let configuration: ReservationService.Configuration

    private var limits: ReservationLimits { configuration.limits }

    func claim(
        _ lines: [Line], for holder: String, ttl: Duration?, key: String
    ) throws(ReservationError) -> (claim: Claim, strategy: Strategy) {
        let cart = try Cart(merging: lines, limits: limits)
        try limits.check(holder: holder, key: key)
        // The `ttl` as asked for, without the default: that may change before the request is repeated.
        let fingerprint = Fingerprint.of("reserve", cart, [Fingerprint.text(of: ttl)])
        let ttl = ttl ?? configuration.hold
        try limits.check(hold: ttl)
        try configuration.checkLines(of: cart)
        let strategy = configuration.strategy(for: cart)
        if let most = strategy.implementation.maximumBuckets, cart.lines.count > most {
            throw .tooManyBuckets(cart.lines.count, maximum: most, strategy: strategy.name)
        }
        let claim = Claim(
            id: .make(), holder: holder, cart: cart, ttl: ttl, totalHold: limits.maximumTotalHold,
            maximumLiveHolds: limits.liveHoldsPerHolder,
            request: RequestKey(caller: holder, key: key, operation: "reserve", fingerprint: fingerprint))
        return (claim, strategy)
    }

    /// The caller has checked holder and key.
    func resolution(_ kind: Resolution.Kind, of id: ReservationID, holder: String, key: String?, actor: String)
        -> Resolution
    {
        let isReheld = kind == .confirm && configuration.lateConfirmation == .rehold
        return Resolution(
            id: id, holder: holder, kind: kind, replacement: isReheld ? id.replacement : nil, actor: actor,
            request: key.map { RequestKey(caller: holder, key: $0, operation: kind.rawValue, about: [id.purchase]) })
    }

    func holdExtension(
        of id: ReservationID, holder: String, ttl: Duration?, key: String?
    ) throws(ReservationError) -> HoldExtension {
        try limits.check(holder: holder, key: key)
        let request = key.map {
            RequestKey(caller: holder, key: $0, operation: "extend", about: [id.purchase], [Fingerprint.text(of: ttl)])
        }
        let ttl = ttl ?? configuration.hold
        try limits.check(hold: ttl)
        return HoldExtension(id: id, holder: holder, ttl: ttl, request: request)
    }

    func stockChange(
        of bucket: Bucket, by delta: Int, actor: String, key: String, of caller: String
    ) throws(ReservationError) -> StockChange {
        if let flaw = bucket.flaw { throw .invalid("/bucket", flaw) }
        for name in [actor, caller] { try limits.check(actor: name, key: key) }
        guard (-bucket.maximumCapacity...bucket.maximumCapacity).contains(delta) else { throw .aboveMaximum(bucket) }
        let request = RequestKey(
            caller: caller, key: key, operation: "restock",
            about: [bucket.kind.rawValue, bucket.item, bucket.label, bucket.night], ["\(delta)"])
        return StockChange(bucket: bucket, delta: delta, actor: actor, request: request)
    }
}
