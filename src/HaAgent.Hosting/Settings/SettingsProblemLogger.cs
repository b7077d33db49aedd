using HaAgent.Hosting.Logging;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Settings;

/// <summary>Logs the problems of the dynamic configuration when they change. Not thread-safe.</summary>
internal sealed class SettingsProblemLogger(ILogger logger)
{
    private readonly RepeatFilter _notices = new();
    private List<(string Problem, string Consequence)> _loggedInvalid = [];

    /// <summary>Logs all notices, unless they are the same as in the previous call.</summary>
    public void LogNotices(IReadOnlyList<string> notices)
    {
        if (!_notices.IsNew(string.Join('\n', notices)))
        {
            return;
        }

        foreach (var notice in notices)
        {
            HostLog.Notice(logger, notice);
        }
    }

    /// <summary>Logs the invalid settings that are new, or whose consequence has changed.</summary>
    /// <param name="hasLastGood">Whether the last good values are known.</param>
    public void LogInvalid(IEnumerable<InvalidSetting> invalid, bool hasLastGood)
    {
        var lines = invalid.Select(setting => (setting.Message, DescribeConsequence(setting, hasLastGood))).ToList();
        foreach (var (problem, consequence) in lines.Except(_loggedInvalid))
        {
            HostLog.InvalidSetting(logger, problem, consequence);
        }

        _loggedInvalid = lines;
    }

    private static string DescribeConsequence(InvalidSetting setting, bool hasLastGood)
    {
        if (setting.IsRaisedToMinimum)
        {
            return "It is raised to the minimum.";
        }

        return hasLastGood ? "The last good value stays in force." : "This member knows no last good value.";
    }
}
