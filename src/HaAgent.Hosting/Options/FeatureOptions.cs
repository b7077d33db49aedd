using HaAgent.Configuration.Local;
using HaAgent.Model.Settings;

namespace HaAgent.Hosting.Options;

/// <summary>The results of <see cref="SettingSection.ReadOptions"/> for all sections.</summary>
internal sealed class FeatureOptions(IReadOnlyList<object?> values)
{
    /// <exception cref="ConfigurationException">A setting is invalid. Only the first error is reported.</exception>
    public static FeatureOptions Read(LocalConfiguration local) =>
        new([.. local.Schema.Sections.Select(section => section.ReadOptions(local.Root))]);

    /// <summary>Returns the options of a type, or null if no section has produced them.</summary>
    public T? Find<T>()
        where T : class => values.OfType<T>().SingleOrDefault();
}
