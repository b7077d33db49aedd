namespace HaAgent.Ctl.Settings;

/// <summary>The command-line options that precede the command name. Null means that an option was not given.</summary>
internal sealed record GlobalOptions(string? ConfigFile, string? DcsUrl, bool Insecure);
