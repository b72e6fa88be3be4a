/// The five fields of a crontab line, with the meaning that they have in Debian's cron.
struct CronLine: Sendable, CustomStringConvertible {
    /// `reason` completes the sentence "The schedule has …".
    struct Failure: Error {
        let reason: String
    }

    private static let maximumBytes: Int = 1000
    private static let shorthands: KeyValuePairs<String, String> = [
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
    ]

    let minutes: CronField
    let hours: CronField
    let days: CronField
    let months: CronField
    let weekdays: CronField

    init(_ text: String) throws(Failure) {
        let fields: [Substring] = try Self.fields(of: text)
        minutes = try CronField(fields[0], .minute)
        hours = try CronField(fields[1], .hour)
        days = try CronField(fields[2], .day)
        months = try CronField(fields[3], .month)
        weekdays = try CronField(fields[4], .weekday)
    }

    /// The same for each spelling of a schedule, and for its form with `.daily`, `.weekly` or `.monthly`. It leaves out
    /// `followsClock`, because an account's next occurrence reveals where that matters.
    var description: String {
        switch (needsBothDays, days.isComplete || weekdays.isComplete) {
        case (false, true): "\(minutes) \(hours) * \(months) *"
        case (true, false): "\(minutes) \(hours) \(days) \(months) &\(weekdays)"
        default: "\(minutes) \(hours) \(days) \(months) \(weekdays)"
        }
    }

    var followsClock: Bool { minutes.isWildcard || hours.isWildcard }
    private var needsBothDays: Bool { days.isWildcard || weekdays.isWildcard }

    /// Whether the two day fields admit the date, whatever its month.
    func includesDay(_ date: CivilDate) -> Bool {
        let matches: [Bool] = [days.values.contains(date.day), weekdays.values.contains(date.weekday)]
        return needsBothDays ? !matches.contains(false) : matches.contains(true)
    }

    private static func fields(of text: String) throws(Failure) -> [Substring] {
        guard text.utf8.count <= maximumBytes else {
            throw Failure(reason: "a cron line of \(text.utf8.count) bytes; use at most 1,000")
        }
        let fields: [Substring] = SettingText.unquoted(text).split(whereSeparator: \.isWhitespace)
        if let first = fields.first, first.hasPrefix("@") {
            guard fields.count == 1, let line = shorthands.first(where: { $0.key == first.lowercased() })?.value else {
                let subject: String = fields.count == 1 ? "the shorthand" : "more text after"
                let known: String = shorthands.map(\.key).joined(separator: ", ")
                throw Failure(
                    reason: "\(subject) \(LockName.quoted(String(first))); use `.every`, or just one of \(known)")
            }
            return line.split(separator: " ")
        }
        // The text is not repeated, because a command in it could contain a secret.
        guard fields.count == 5 else {
            let days: String =
                ". From a line of AWS, drop `cron(`, the year and `)`, and from one of Quartz, the first field and any year. "
                + "Both count Sunday as 1 and not as 0, so write the days of the week as names, such as `mon-fri`"
            throw Failure(
                reason:
                    "a cron line of \(fields.count) field\(fields.count == 1 ? "" : "s"); write the minute, hour, "
                    + "day of month, month and day of week, with no seconds, year, comment or command, and pass the "
                    + "time zone as `in:`\((6...7).contains(fields.count) ? days : "")")
        }
        return fields
    }
}
