using System.Reflection;

namespace HaAgent.Core.Settings;

/// <summary>Versions this product speaks as.</summary>
public static class ProductVersion
{
    /// <summary>The Patroni version whose records and answers are emulated; peers parse it.</summary>
    public const string Compatibility = "4.1.4";

    /// <summary>The semantic version of the running program. The build derives it from git tags.</summary>
    public static string Own { get; } =
        Assembly
            .GetEntryAssembly()
            ?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion.Split('+')[0]
        ?? "0.0.0";
}
