using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Settings;

/// <summary>The command-line options that precede the command name. Null means that an option was not given.</summary>
internal sealed record GlobalOptions(string? ConfigFile, string? DcsUrl, bool Insecure)
{
    /// <summary>Returns the options quoted for a shell. Omits a URL that contains credentials.</summary>
    public string Format()
    {
        string[] file = ConfigFile is null ? [] : ["-c", ConfigFile];
        string[] url = DcsUrl is null || DcsUrl.Contains('@', StringComparison.Ordinal) ? [] : ["-d", DcsUrl];
        return string.Join(' ', file.Concat(url).Concat(Insecure ? ["-k"] : []).Select(ShellArguments.Quote));
    }
}
