using System.Reflection;

namespace HaAgent.Model.Settings;

/// <summary>The version numbers that the agent publishes.</summary>
public static class ProductVersion
{
    /// <summary>
    /// The Patroni version whose DCS records and REST API the agent emulates. Members that run Patroni parse this
    /// value.
    /// </summary>
    public const string Patroni = "4.1.4";

    /// <summary>The semantic version of HaAgent. The build derives it from git tags.</summary>
    public static string Current { get; } =
        Assembly
            .GetEntryAssembly()
            ?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion.Split('+')[0]
        ?? "0.0.0";
}
