/// Validates callers' arguments and builds the requests for the store, without accessing the store.
struct RequestBuilder: Sendable {
    let configuration: ReservationService.Configuration

    private var limits: ReservationLimits { configuration.limits }

    /// Accepts every request that any settings accept.
    static var permissive: RequestBuilder {
        var configuration = ReservationService.Configuration()
        configuration.limits = .widest
        return RequestBuilder(configuration: configuration)
    }

    func claim(
        _ lines: [Line], for holder: String, ttl: Duration?, key: String
    ) throws(ReservationError) -> (claim: Claim, strategy: Strategy) {
        let cart = try Cart(merging: lines, limits: limits)
        try limits.check(holder: holder, key: key)
        // The fingerprint uses the caller's `ttl`, because the default may change before the request is repeated.
        let fingerprint = Fingerprint.of("reserve", cart, [Fingerprint.text(of: ttl)])
        let claim = try claim(cart, for: holder, ttl: ttl, key: key, fingerprint: fingerprint)
        return (claim, try strategy(for: cart))
    }

    /// Throws if the cart does not suit its strategy.
    func strategy(for cart: Cart) throws(ReservationError) -> Strategy {
        try configuration.checkLines(of: cart)
        let strategy = configuration.strategy(for: cart)
        if let most = strategy.maximumBuckets, cart.lines.count > most {
            throw .tooManyBuckets(cart.lines.count, maximum: most, strategy: strategy.name)
        }
        return strategy
    }

    /// Builds the probe of a request whose closure chooses the lines. Its fingerprint therefore has no lines.
    func probe(
        forClosureOf holder: String, ttl: Duration?, key: String
    ) throws(ReservationError) -> (claim: Claim, strategy: Strategy) {
        try limits.check(holder: holder, key: key)
        let fingerprint: String = Fingerprint.of("reserve-chosen", [Fingerprint.text(of: ttl)])
        return (try claim(Cart(probing: "none"), for: holder, ttl: ttl, key: key, fingerprint: fingerprint), .atomic)
    }

    /// Builds a claim for a nonexistent seat, which can only replay an earlier result for its key. The fingerprint
    /// covers the request rather than specific seats, so a repetition is recognized whichever seats it would choose.
    func probe(
        for best: BestSeats, holder: String, ttl: Duration?, key: String
    ) throws(ReservationError) -> (claim: Claim, strategy: Strategy) {
        if let flaw = Bucket.counted(best.item).flaw { throw .invalid("/best/item", flaw) }
        let cart = Cart(probing: best.item)
        let strategy = configuration.strategy(for: cart)
        let most = min(limits.linesPerRequest, strategy.maximumBuckets ?? .max)
        guard best.count >= 1, best.count <= most else {
            throw .invalid(
                "/best/count", "You asked for \(best.count) seats. The number must be from 1 to \(most).",
                korean: "좌석은 1석부터 \(most)석까지 가능한데 \(best.count)석을 요청하셨습니다.")
        }
        guard best.section?.utf8.count ?? 0 <= Bucket.maximumLength else {
            throw .invalid("/best/section", "The name of a section can have at most \(Bucket.maximumLength) bytes.")
        }
        guard strategy.line == nil else {
            throw .invalid(
                "/best",
                "'\(best.item)' has a waiting line, which cannot choose seats for you. Ask for specific seats instead.",
                korean: "'\(best.item)'은(는) 대기열로 판매되므로 좌석을 직접 선택해 주세요.")
        }
        try limits.check(holder: holder, key: key)
        let wish = [best.item, "\(best.count)", best.section.map { "in \($0)" } ?? "", "\(best.allowsApart)"]
        // Add a field only if the option is set, so that fingerprints stored before the option existed still match.
        let options = best.avoidsSingles ? ["avoid singles"] : []
        let fingerprint = Fingerprint.of("reserve-best", wish + [Fingerprint.text(of: ttl)] + options)
        return (try claim(cart, for: holder, ttl: ttl, key: key, fingerprint: fingerprint), strategy)
    }

    private func claim(_ cart: Cart, for holder: String, ttl: Duration?, key: String, fingerprint: String)
        throws(ReservationError) -> Claim
    {
        let ttl = ttl ?? configuration.hold
        try limits.check(hold: ttl)
        return Claim(
            id: .make(), holder: holder, cart: cart, ttl: ttl, totalHold: limits.maximumTotalHold,
            maximumLiveHolds: limits.liveHoldsPerHolder,
            request: RequestKey(caller: holder, key: key, operation: "reserve", fingerprint: fingerprint))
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
        of id: ReservationID, holder: String, ttl: Duration?, key: String?, limits: ReservationLimits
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
        try limits.check(actor: actor, key: key)
        guard (-bucket.maximumCapacity...bucket.maximumCapacity).contains(delta) else { throw .aboveMaximum(bucket) }
        let request = RequestKey(
            caller: caller, key: key, operation: "restock",
            about: [bucket.kind.rawValue, bucket.item, bucket.label, bucket.night], ["\(delta)"])
        return StockChange(bucket: bucket, delta: delta, actor: actor, request: request)
    }
}

extension Cart {
    /// Creates a cart with a seat that cannot exist, because valid labels contain no braces.
    init(probing item: String) {
        self.init(trusted: [Line(.seat(item, "{none}"))])
    }
}

extension Claim {
    func with(_ cart: Cart) -> Claim {
        Claim(
            id: id, holder: holder, cart: cart, ttl: ttl, totalHold: totalHold, maximumLiveHolds: maximumLiveHolds,
            request: request)
    }
}
