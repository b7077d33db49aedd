using System.CommandLine;
using HaAgent.Build.Compilation;
using HaAgent.Build.Packaging;

namespace HaAgent.Build.Verbs;

/// <summary>The verb <c>package</c> and its options.</summary>
internal static class PackageVerb
{
    public static Command Create(CancellationToken cancellation)
    {
        var architecture = new Option<string>("--arch") { Description = "Build for only this architecture." };
        architecture.AcceptOnlyFromAmong([.. TargetArchitecture.All.Select(target => target.Name)]);
        var format = new Option<PackageFormat?>("--format") { Description = "Build only this format." };
        var noCompile = new Option<bool>("--no-compile")
        {
            Description = "Package the programs of the last compilation, even if they are outdated.",
        };
        var command = new Command("package", "Write the packages, checksums and SBOMs to artifacts/packages.")
        {
            architecture,
            format,
            noCompile,
        };
        command.SetAction(async result =>
        {
            var name = result.GetValue(architecture);
            var targets = TargetArchitecture.All.Where(target => name is null || target.Name == name).ToList();
            foreach (var target in result.GetValue(noCompile) ? [] : targets.Union([TargetArchitecture.Amd64]))
            {
                await NativePrograms.EnsureCurrentVersionAsync(target, cancellation);
            }

            var formats = result.GetValue(format) switch
            {
                null => Enum.GetValues<PackageFormat>(),
                PackageFormat.Ansible => [PackageFormat.Deb, PackageFormat.Rpm, PackageFormat.Ansible],
                { } only => [only],
            };
            await new Packager(cancellation).WriteAsync(targets, formats);
        });
        return command;
    }
}
