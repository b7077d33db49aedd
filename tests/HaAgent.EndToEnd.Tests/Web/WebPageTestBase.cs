using System.Runtime.InteropServices;
using HaAgent.EndToEnd.Tests.Support;

namespace HaAgent.EndToEnd.Tests.Web;

/// <summary>The base of the tests that use Chromium. They belong to the collection <see cref="NonParallel"/>.</summary>
/// <remarks>Chromium aborts its requests with ERR_NETWORK_CHANGED when another test creates a network.</remarks>
public abstract class WebPageTestBase : ClusterTestBase
{
    protected const int PhoneWidth = 320;
    protected const int PhoneHeight = 568;

    protected static void SkipWithoutChromium() =>
        Assert.SkipWhen(
            RuntimeInformation.OSDescription.StartsWith("Ubuntu", StringComparison.Ordinal)
                && !File.Exists("/usr/bin/chromium"),
            "Ubuntu offers Chromium only as a snap, which cannot read the test's directory."
        );
}
