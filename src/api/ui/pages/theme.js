/* Before anything is drawn: what was chosen in Settings. */
{
    /** @param {string} name */
    const chosen = (name) => {
        try {
            return localStorage.getItem("kith." + name) || "";
        } catch {
            return "";
        }
    };
    const dark = matchMedia("(prefers-color-scheme: dark)");
    const choose = () => {
        document.documentElement.dataset.theme = chosen("theme") || (dark.matches ? "dark" : "light");
    };
    choose();
    dark.addEventListener("change", choose);
    document.documentElement.dataset.density = chosen("density");
}
