import Reservations

/// The checks that every store must pass. A store's tests run all of them:
///
/// ```swift
/// @Test(arguments: StoreConformance.storeChecks)
/// func keepsItsContract(check: ConformanceCheck) async throws {
///     try await withHarness { try await check.run(Rig($0)) }
/// }
/// ```
package enum StoreConformance {
    /// The contract of ``ReservationStore``, method by method.
    package static var storeChecks: [ConformanceCheck] {
        ClaimMode.allCases.flatMap(claimChecks) + rules + resolutions + lateConfirmations + idempotency + reading
            + housekeeping + outsiders
    }

    /// The failure catalogue and a random history. They use the service, so run them for each strategy.
    package static var serviceChecks: [ConformanceCheck] {
        catalogue + histories
    }

    /// The contract of ``BatchingStore``.
    package static var batchingStoreChecks: [ConformanceCheck] { BatchChecks.all + EditBatchChecks.all }

    /// The guarantees of a call that is committed together with others. They use the service, so run them for each
    /// strategy.
    package static var groupCommitChecks: [ConformanceCheck] {
        GroupCommitChecks.all + ManyItemChecks.all + SharedEditChecks.all
    }

    /// The part of the failure catalogue that is about distributed locks. It needs a strategy that uses ``Rig/locks``.
    package static var lockChecks: [ConformanceCheck] { lockCatalogue }
}

/// A kind of claim rule, which creates the rule with current versions or a new token.
enum ClaimMode: String, CaseIterable, Sendable {
    case atomic, pessimistic, optimistic, fenced

    func rule(for buckets: [Bucket], in store: any ReservationStore) async throws -> ClaimRule {
        switch self {
        case .atomic: .atomic
        case .pessimistic: .pessimistic(lockTimeout: .seconds(10))
        case .optimistic:
            .optimistic(
                versions: Dictionary(
                    try await store.states(of: buckets).map { ($0.bucket, $0.version) }, uniquingKeysWith: { $1 }))
        case .fenced: .fenced(token: Int64(Self.tokens.add()))
        }
    }

    private static let tokens = Tally()

    /// Retries the claim until it no longer conflicts with a concurrent one.
    func claim(_ claim: Claim, in store: any ReservationStore) async throws -> ClaimOutcome {
        while true {
            let rule = try await rule(for: claim.cart.buckets, in: store)
            let outcome: ClaimOutcome
            do throws(StoreError) {
                outcome = try await store.claim(claim, by: rule)
            } catch {
                guard error.code == .busy, error.effect == .none else { throw error }
                continue
            }
            switch outcome {
            case .versionConflict, .staleFence: continue
            default: return outcome
            }
        }
    }
}

extension ClaimOutcome {
    var held: Reservation? {
        if case .held(let reservation) = self { reservation } else { nil }
    }

    func expectHeld(line: Int = #line) throws(ContractViolation) -> Reservation {
        guard case .held(let reservation) = self else {
            throw ContractViolation("Expected a hold, but got \(self) (\(line)).")
        }
        return reservation
    }

    func expectReplayed(line: Int = #line) throws(ContractViolation) -> Reservation {
        guard case .replayed(let reservation) = self else {
            throw ContractViolation("Expected a replay, but got \(self) (\(line)).")
        }
        return reservation
    }

    func expectShort(line: Int = #line) throws(ContractViolation) -> [Shortage] {
        guard case .short(let shortages) = self else {
            throw ContractViolation("Expected a shortage, but got \(self) (\(line)).")
        }
        return shortages
    }
}

extension ResolutionOutcome {
    func expectDone(line: Int = #line) throws(ContractViolation) -> Reservation {
        guard case .done(let reservation) = self else {
            throw ContractViolation("Expected .done, but got \(self) (\(line)).")
        }
        return reservation
    }

    func expectRepeated(line: Int = #line) throws(ContractViolation) -> Reservation {
        guard case .repeated(let reservation) = self else {
            throw ContractViolation("Expected .repeated, but got \(self) (\(line)).")
        }
        return reservation
    }

    func expectConflict(_ state: Reservation.State, line: Int = #line) throws(ContractViolation) {
        guard case .conflict(let reservation) = self, reservation.storedState == state else {
            throw ContractViolation("Expected a conflict with \(state), but got \(self) (\(line)).")
        }
    }
}
