namespace HaAgent.Ctl.Settings;

/// <summary>The values of the options that precede the command. Null means that an option is absent.</summary>
internal sealed record GlobalOptions(string? ConfigFile, string? DcsUrl, bool Insecure);
