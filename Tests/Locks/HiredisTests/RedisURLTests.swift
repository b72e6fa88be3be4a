import Testing

@testable import Hiredis

@Suite("Redis URLs")
struct RedisURLTests {
    @Test(
        "A valid URL is parsed into its endpoint, credentials and database",
        arguments: [
            ("redis://localhost", RedisURL(endpoint: .tcp(host: "localhost", port: 6379))),
            ("REDIS://h:1", RedisURL(endpoint: .tcp(host: "h", port: 1))),
            ("redis://h:65535/15", RedisURL(endpoint: .tcp(host: "h", port: 65_535), database: 15)),
            ("redis://h/", RedisURL(endpoint: .tcp(host: "h", port: 6379))),
            ("redis://h:7/1/", RedisURL(endpoint: .tcp(host: "h", port: 7), database: 1)),
            ("redis://:pa,ss@h//", RedisURL(endpoint: .tcp(host: "h", port: 6379), password: "pa,ss")),
            ("redis://:p@h", RedisURL(endpoint: .tcp(host: "h", port: 6379), password: "p")),
            ("redis://u:p@h", RedisURL(endpoint: .tcp(host: "h", port: 6379), user: "u", password: "p")),
            (
                "redis://u%3A%40:p%2F%25%40%3A@h:7/2",
                RedisURL(endpoint: .tcp(host: "h", port: 7), user: "u:@", password: "p/%@:", database: 2)
            ),
            ("redis://u:p:q@r@h", RedisURL(endpoint: .tcp(host: "h", port: 6379), user: "u", password: "p:q@r")),
            ("redis://[::1]:7", RedisURL(endpoint: .tcp(host: "::1", port: 7))),
            ("redis://[fe80::1%25eth0]/1", RedisURL(endpoint: .tcp(host: "fe80::1%eth0", port: 6379), database: 1)),
            ("unix:///run/redis.sock", RedisURL(endpoint: .unix(path: "/run/redis.sock"))),
            ("unix:///run/a@b.sock", RedisURL(endpoint: .unix(path: "/run/a@b.sock"))),
            ("unix:///a%20b?db=3", RedisURL(endpoint: .unix(path: "/a b"), database: 3)),
            (" redis://h:7\r\n", RedisURL(endpoint: .tcp(host: "h", port: 7))),
            ("\u{FEFF}\"redis://h:7\"\n", RedisURL(endpoint: .tcp(host: "h", port: 7))),
            ("unix:///s\n", RedisURL(endpoint: .unix(path: "/s"))),
            ("redis://h?db=1", RedisURL(endpoint: .tcp(host: "h", port: 6379), database: 1)),
            ("redis://h/1?db=1&ssl=False", RedisURL(endpoint: .tcp(host: "h", port: 6379), database: 1)),
            ("redis://h/?", RedisURL(endpoint: .tcp(host: "h", port: 6379))),
            ("unix://u:p@/s", RedisURL(endpoint: .unix(path: "/s"), user: "u", password: "p")),
        ])
    func parts(_ text: String, _ url: RedisURL) throws {
        #expect(try RedisURL(text) == url)
    }

    @Test(
        "The error for an invalid URL names the bad part and does not contain the password",
        arguments: [
            ("localhost:6379", "scheme"), ("http://h", "scheme"), ("redis://", "host"), ("redis://:geheim@", "host"),
            ("redis://u:geheim@h:x", "port"), ("redis://u:geheim@h:0", "port"), ("redis://h:65536", "port"),
            ("redis://h:", "port"), ("redis://h:+1", "port"), ("redis://h/x", "database"), ("redis://h/-1", "database"),
            ("redis://h/1/2", "database"), ("redis://u:ge%zzheim@h", "password"), ("redis://u:geheim%2@h", "password"),
            ("redis://u%ff:geheim@h", "user"), ("redis://[::1", "bracket"),
            ("redis://[h]:1", "brackets"), ("redis://[::1]x", "between"), ("redis://h/2?db=1", "two"),
            ("redis://:geheim@a:1,b:2", "several hosts"), ("redis://a,b", "redis+cluster://"),
            ("redis://:geheim@a:1,:geheim@b:2", "several servers"), ("redis://a b", "host"),
            ("unix://relative", "path"), ("unix://", "path"), ("unix:///s?x=1", "query"),
            ("unix:///s?db=x", "database"), ("unix:///a%00b", "path"),
            ("unix:///" + String(repeating: "x", count: 200), "path"), ("", "scheme"),
            ("redis://:ge#geheim@h", "%23"), ("redis://:ge?geheim@h", "%3F"), ("redis://h?password=geheim", "@host"),
            // A request for encryption is never ignored, and certificate checks cannot be turned off.
            ("rediss://h?ssl=false", "ssl=false"), ("redis://h?ssl=geheim", "true or false"),
            ("redis://h?cacert=/ca.pem", "rediss://"), ("redis://h?ssl_cert_reqs=required", "rediss://"),
            ("rediss://h?ssl_cert_reqs=none", "cacert="), ("rediss://h?ssl_check_hostname=false", "cacert="),
            ("unix:///s?ssl=true", "socket"), ("redis://h?ssl=true&tls=false", "two"),
        ])
    func badParts(_ text: String, _ part: String) {
        let error = #expect(throws: RedisError.self) { try RedisURL(text) }
        #expect(error?.code == .invalidURL)
        #expect(error?.isPermanent == true)
        #expect(error?.message.contains(part) == true, "\(error?.message ?? "")")
        #expect(error?.message.contains("geheim") == false)
    }

    @Test("a URL shows neither user nor password, however it is printed")
    func redaction() throws {
        for text in ["redis://nutzer:geheim@h:1/2", "unix://nutzer:geheim@/s?db=2"] {
            let url = try RedisURL(text)
            var dumped = ""
            dump(url, to: &dumped)
            for shown in ["\(url)", String(reflecting: url), dumped, url.location] {
                #expect(!shown.contains("geheim") && !shown.contains("nutzer"), "\(shown)")
            }
            #expect("\(url)".contains("2"))
        }
    }

    @Test(
        "A plaintext password for another machine is refused unless `unsafeAllowPlaintextPasswords` is set",
        arguments: [
            ("redis://:p@localhost", true), ("redis://:p@127.8.9.1", true), ("redis://:p@[::1]", true),
            ("unix://:p@/s", true), ("redis://h", true), ("redis://:p@h", false), ("redis://:p@10.0.0.1", false),
            ("redis://:p@127.evil.example.com", false), ("redis://:p@localhost.example.com", false),
        ])
    func plaintextPasswords(_ text: String, _ isAllowed: Bool) throws {
        let url = try RedisURL(text)
        let refusal = Result { try url.checkCredentials(for: RedisConfiguration()) }
        let isRefused = (try? refusal.get()) == nil
        #expect(isRefused != isAllowed)
        var allowing = RedisConfiguration()
        allowing.unsafeAllowPlaintextPasswords = true
        #expect(throws: Never.self) { try url.checkCredentials(for: allowing) }
    }
}
