using HaAgent.Model.Settings;

namespace HaAgent.Platform.Network;

/// <summary>A file, and the setting that names it, such as <c>etcd3.cert</c>.</summary>
public sealed record SettingFile(string Setting, string Path)
{
    /// <summary>Returns null if <paramref name="path"/> is null, which means that the setting is not set.</summary>
    public static SettingFile? IfSet(string setting, string? path) => path is null ? null : new(setting, path);

    /// <summary>Creates an error that shows the setting and the path.</summary>
    public ConfigurationException CreateError(string remedy) => new(Setting, Path, remedy);
}
