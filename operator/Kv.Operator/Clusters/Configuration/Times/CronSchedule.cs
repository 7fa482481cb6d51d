namespace Kv.Operator.Clusters.Configuration.Times;

/// <summary>A cron schedule (minute, hour, day of month, month, day of week) in a time zone. As in cron, if both day
/// fields are restricted, either may match.
/// <para>Across daylight saving changes, a schedule with fixed times neither skips nor repeats a run: a skipped time
/// runs at the end of the gap, and a repeated time runs at its first occurrence. A schedule with a wildcard minute or
/// hour follows real time.</para></summary>
public sealed class CronSchedule
{
    private static readonly string[] Months =
        ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"];

    private static readonly string[] Weekdays = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

    /// <summary>How many years ahead to search for the next run. The rarest valid date is February 29, and leap days
    /// are at most eight years apart.</summary>
    private const int YearsMax = 9;

    /// <summary>How far to search around a change of a time zone's UTC offset. No such change moves the clocks by more
    /// than a day.</summary>
    private static readonly TimeSpan ChangeMax = TimeSpan.FromHours(25);

    private readonly CronField _minutes;
    private readonly CronField _hours;
    private readonly CronField _days;
    private readonly CronField _months;
    private readonly CronField _weekdays;
    private readonly TimeZoneInfo _zone;

    /// <summary>Parses the five fields of a cron schedule. As in cron, both 0 and 7 mean Sunday.</summary>
    private CronSchedule(string[] fields, TimeZoneInfo zone)
    {
        _minutes = CronField.Parse("minute", fields[0], 0, 59);
        _hours = CronField.Parse("hour", fields[1], 0, 23);
        _days = CronField.Parse("day of the month", fields[2], 1, 31);
        _months = CronField.Parse("month", fields[3], 1, 12, Months);
        var weekdays = CronField.Parse("day of the week", fields[4], 0, 7, Weekdays);
        _weekdays = weekdays.Has(7) ? weekdays with { Bits = weekdays.Bits | 1 } : weekdays;
        _zone = zone;
    }

    /// <summary>Parses a cron schedule, and checks that it runs on some date.</summary>
    /// <param name="text">The five fields.</param>
    /// <param name="timeZone">An IANA time zone name; null for UTC.</param>
    /// <exception cref="FormatException">The schedule is invalid. The message is meant for users.</exception>
    public static CronSchedule Parse(string text, string? timeZone = null)
    {
        string[] fields = text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (fields.Length != 5)
        {
            throw new FormatException(
                $"'{text}' has {fields.Length} fields, but needs five: minute, hour, day, month, day of the week");
        }

        TimeZoneInfo? zone = TimeZoneInfo.Utc;
        if (timeZone is not null && !TimeZoneInfo.TryFindSystemTimeZoneById(timeZone, out zone))
            throw new FormatException($"'{timeZone}' is not a known time zone");
        var schedule = new CronSchedule(fields, zone);
        return schedule.Next(DateTimeOffset.UnixEpoch.AddYears(30)) is null
            ? throw new FormatException($"'{text}' never runs: there is no such date")
            : schedule;
    }

    /// <summary>The first run after the given time; null if there is none.</summary>
    public DateTimeOffset? Next(DateTimeOffset after)
    {
        // Near a change of UTC offset, local times are not in real-time order, so also search the surrounding times.
        DateTime wall = WallOf(after);
        bool isNearChange = _zone.GetUtcOffset(after - ChangeMax) != _zone.GetUtcOffset(after + ChangeMax);
        DateTime from = isNearChange ? wall - ChangeMax : wall;
        TimeSpan searchMargin = isNearChange ? ChangeMax : TimeSpan.Zero;
        int lastYear = wall.Year + YearsMax;
        DateTimeOffset? best = null;
        for (DateTime? next = NextWall(from, lastYear); next is { } time; next = NextWall(time, lastYear))
        {
            if (best is { } found && time > WallOf(found) + searchMargin)
                break;
            foreach (DateTimeOffset moment in MomentsOf(time))
            {
                if (moment > after && (best is null || moment < best))
                    best = moment;
            }
        }

        return best;
    }

    /// <summary>The last run in an interval, including its end; null if there is none.</summary>
    public DateTimeOffset? LastWithin(DateTimeOffset after, DateTimeOffset until)
    {
        // If the last two hours of the interval contain a run, the search starts there, because a long interval may
        // contain very many runs.
        DateTimeOffset near = until - TimeSpan.FromHours(2);
        DateTimeOffset from = near > after && Next(near) <= until ? near : after;
        DateTimeOffset? last = null;
        for (DateTimeOffset? next = Next(from); next <= until; next = Next(next.Value))
            last = next;
        return last;
    }

    private DateTime WallOf(DateTimeOffset moment) => TimeZoneInfo.ConvertTime(moment, _zone).DateTime;

    /// <summary>Returns the moments at which the schedule runs for a matching local time. A change of daylight saving
    /// time can skip a local time or repeat it, so there may be no moment, one or two.</summary>
    private IEnumerable<DateTimeOffset> MomentsOf(DateTime wall)
    {
        bool isByInterval = _minutes.IsAny || _hours.IsAny;
        if (_zone.IsInvalidTime(wall))
        {
            if (isByInterval)
                yield break;
            do
                wall = wall.AddMinutes(1);
            while (_zone.IsInvalidTime(wall));
        }

        if (!_zone.IsAmbiguousTime(wall))
        {
            yield return new DateTimeOffset(wall, _zone.GetUtcOffset(wall));
            yield break;
        }

        TimeSpan[] offsets = _zone.GetAmbiguousTimeOffsets(wall);
        yield return new DateTimeOffset(wall, offsets.Max());
        if (isByInterval)
            yield return new DateTimeOffset(wall, offsets.Min());
    }

    /// <summary>The first local time after the given one that matches the schedule's five fields; null if there is none
    /// up to the end of the year <paramref name="yearMax"/>.</summary>
    private DateTime? NextWall(DateTime after, int yearMax)
    {
        DateTime time = new DateTime(after.Year, after.Month, after.Day, after.Hour, after.Minute, 0).AddMinutes(1);
        while (time.Year <= yearMax)
        {
            if (!_months.Has(time.Month))
                time = new DateTime(time.Year, time.Month, 1).AddMonths(1);
            else if (!HasDay(time))
                time = time.Date.AddDays(1);
            else if (!_hours.Has(time.Hour))
                time = time.Date.AddHours(time.Hour + 1);
            else if (!_minutes.Has(time.Minute))
                time = time.AddMinutes(1);
            else
                return time;
        }

        return null;
    }

    private bool HasDay(DateTime time)
    {
        bool isDay = _days.Has(time.Day);
        bool isWeekday = _weekdays.Has((int)time.DayOfWeek);
        return _days.IsAny || _weekdays.IsAny ? isDay && isWeekday : isDay || isWeekday;
    }
}
