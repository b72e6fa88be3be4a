/*
 * The rule by which a quorum of Redis servers issues fencing tokens: the client proposes a token, each server accepts
 * it if it is greater than all that the server has accepted before, and it is issued when a majority has accepted it.
 *
 * The model omits the clock from which real clients derive their tokens. Here, clients may propose any token.
 *
 * The model also omits the lock, because the rule does not depend on the holder. Here, a server accepts a token even if
 * another client holds the name, which a real server usually does not. So every real run is also a run of the model.
 *
 * - A lost request is one that is never delivered. A lost reply is one that the client ignores, although the server has
 *   accepted the token.
 * - A client may propose another token at any time, and may still receive replies to earlier proposals. It counts only
 *   the replies to its last proposal.
 * - A token is "issued before the other attempt was invoked" if the other attempt had not sent any request by then.
 * - By symmetry, the attempt that begins first is number 0, and the servers' initial tokens are in ascending order.
 *
 * Bounds: three servers, two attempts, tokens from 1 to TOKENS, ROUNDS proposals per attempt, and DUPLICATES duplicate
 * deliveries per run, each at any time after the request's first delivery.
 *
 * Variants: see README.md.
 */
#ifndef TOKENS
#define TOKENS 4
#endif
#ifndef ROUNDS
#define ROUNDS 2
#endif
#ifndef DUPLICATES
#define DUPLICATES 1
#endif
#if ROUNDS > 3
#error "so many rounds are not written down here"
#endif

#define SERVERS 3
#define BIT(n) (1 << (n))
#define NOTHING 0

typedef Attempt {
    byte request[ROUNDS];       /* servers to which the proposal of each round is under way, as a set of bits */
    byte proposed[ROUNDS];      /* the token that each round proposes */
    byte rounds;                /* the number of rounds that have begun */
    byte accepted;              /* servers that are known to have accepted the last proposal, as a set of bits */
    byte token                  /* the issued token */
};

byte last[SERVERS];             /* the last token that each server has accepted */
Attempt attempt[2];
byte duplicates = DUPLICATES;
bool overlapped;                /* attempt 1 began before attempt 0 was issued a token */
#ifdef FORGETFUL
bool forgot;
#endif

#ifdef NO_ORDER
#define ACCEPTABLE(token) true
#else
#ifdef NOT_STRICT
#define ACCEPTABLE(token) ((token) >= last[n])
#else
#define ACCEPTABLE(token) ((token) > last[n])
#endif
#endif

/* A request that the server would refuse from now on is the same as one that is lost. */
inline forget(b, r) {
    if
    :: !ACCEPTABLE(attempt[b].proposed[r]) -> attempt[b].request[r] = attempt[b].request[r] & ~BIT(n)
    :: else
    fi
}

/* Delivers a proposal, and may keep a copy. The reply does not count if the client has begun another round. */
inline serve(a, round) {
    if
    :: attempt[a].request[round] = attempt[a].request[round] & ~BIT(n)
    :: duplicates > 0 -> duplicates--
    fi;
    if
    :: ACCEPTABLE(attempt[a].proposed[round]) ->
       last[n] = attempt[a].proposed[round];
       printf("server %d accepts %d of attempt %d\n", n, last[n], a);
       forget(0, 0);
       forget(1, 0);
#if ROUNDS > 1
       forget(0, 1);
       forget(1, 1);
#endif
#if ROUNDS > 2
       forget(0, 2);
       forget(1, 2);
#endif
       if
#ifdef OLD_ANSWERS
       :: attempt[a].token == NOTHING -> attempt[a].accepted = attempt[a].accepted | BIT(n)
#else
       :: attempt[a].token == NOTHING && round + 1 == attempt[a].rounds -> attempt[a].accepted = attempt[a].accepted | BIT(n)
#endif
       :: true                          /* the reply is lost */
       fi
    :: else
    fi
}
#define SERVE(a, round) atomic { (attempt[a].request[round] & BIT(n)) -> serve(a, round) }

proctype Network(byte n) {
end:
    do
    :: SERVE(0, 0)
    :: SERVE(1, 0)
#if ROUNDS > 1
    :: SERVE(0, 1)
    :: SERVE(1, 1)
#endif
#if ROUNDS > 2
    :: SERVE(0, 2)
    :: SERVE(1, 2)
#endif
#ifdef FORGETFUL
    :: d_step { !forgot -> forgot = true; last[n] = 0; printf("server %d forgets everything\n", n) }
#endif
    od
}

inline issue() {
    attempt[a].token = attempt[a].proposed[attempt[a].rounds - 1];
    printf("attempt %d is issued %d\n", a, attempt[a].token);
    /* The tokens are unique, and in order. */
    assert(attempt[0].token != attempt[1].token);
    assert(a == 0 || overlapped || attempt[0].token == NOTHING || attempt[1].token > attempt[0].token);
#ifdef FIND
    /* Fails on purpose if a token is issued in round FIND or later while the other attempt also has one. */
    assert(attempt[1 - a].token == NOTHING || attempt[a].rounds < FIND);
#endif
    attempt[a].accepted = 0
}

#ifdef MINORITY
#define ENOUGH (attempt[a].accepted != 0)
#else
#define ENOUGH (attempt[a].accepted == 3 || attempt[a].accepted == 5 || attempt[a].accepted >= 6)
#endif

proctype Client(byte a) {
    byte token;
end:
    do
    :: atomic { attempt[a].token == NOTHING && attempt[a].rounds < ROUNDS && (a == 0 || attempt[0].rounds > 0) ->
       select(token: 1 .. TOKENS);
       if
       :: a == 1 && attempt[0].token == NOTHING -> overlapped = true
       :: else
       fi;
#ifndef OLD_ANSWERS
       /* Drops the previous proposal: its replies do not count, and accepting it could only make a server refuse more. */
       if
       :: attempt[a].rounds > 0 ->
          attempt[a].request[attempt[a].rounds - 1] = 0;
          attempt[a].proposed[attempt[a].rounds - 1] = 0
       :: else
       fi;
#endif
       attempt[a].proposed[attempt[a].rounds] = token;
       attempt[a].request[attempt[a].rounds] = 7;
       attempt[a].rounds++;
       attempt[a].accepted = 0;
       token = 0 }
    :: d_step { attempt[a].token == NOTHING && ENOUGH -> issue() }
    od
}

init {
    byte token;
    atomic {
        select(token: 0 .. 1);
        last[1] = token;
        select(token: token .. 2);
        last[2] = token;
        printf("the servers have accepted 0, %d, %d\n", last[1], last[2]);
        token = 0;
        run Network(0);
        run Network(1);
        run Network(2);
        run Client(0);
        run Client(1)
    }
}
